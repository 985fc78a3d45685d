//! Splits a pipe into lines. Unlike `BufReader::lines`, this accepts any bytes and exposes an unfinished line.

use tokio::io::{AsyncRead, AsyncReadExt};
use tokio_util::bytes::BytesMut;

pub(super) struct Lines<R> {
    pipe: R,
    buffer: BytesMut,
    /// How many bytes at the start of the buffer were already searched for a newline.
    searched_bytes: usize,
    pub(super) bytes_read: usize,
    pub(super) is_closed: bool,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub(super) fn new(pipe: R) -> Lines<R> {
        Lines { pipe, buffer: BytesMut::new(), searched_bytes: 0, bytes_read: 0, is_closed: false }
    }

    pub(super) async fn read(&mut self) {
        self.buffer.reserve(8192);
        let count = self.pipe.read_buf(&mut self.buffer).await.unwrap_or(0);
        self.bytes_read += count;
        self.is_closed = count == 0;
    }

    pub(super) fn next_line(&mut self) -> Option<String> {
        let search_start = std::mem::replace(&mut self.searched_bytes, self.buffer.len());
        let newline_index = search_start + self.buffer[search_start..].iter().position(|byte| *byte == b'\n')?;
        self.searched_bytes = 0;
        let line = self.buffer.split_to(newline_index + 1);
        Some(crate::text::decode_lossy(&line).trim_end().to_owned())
    }

    pub(super) fn unfinished_line(&self) -> &[u8] {
        &self.buffer
    }
}
