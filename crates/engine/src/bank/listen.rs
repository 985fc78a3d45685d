//! Accepts connections and serves HTTP/1.1 on them. Every request that arrives completely is handled, even if the
//! client died or hung up. `axum::serve` does not do that: hyper drops the handler when the connection closes.

use std::io;
use std::os::fd::AsRawFd;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::Router;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use nix::sys::socket::{MsgFlags, recv};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::Service;

/// Pause after a failed `accept`. If the process has no free file descriptors, the next call would fail at once too.
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Serves until `closing` is cancelled, then handles the requests that have already arrived. Connections run in
/// `tasks`.
pub(super) async fn serve(listener: TcpListener, router: Router, closing: CancellationToken, tasks: TaskTracker) {
    let start = |stream| {
        tasks.spawn(serve_connection(
            ClientStream { stream, closing: closing.clone() },
            router.clone(),
            closing.clone(),
        ));
    };
    while let Some(accepted) = closing.run_until_cancelled(listener.accept()).await {
        match accepted {
            Ok((stream, _)) => start(stream),
            Err(error) => {
                tracing::warn!(%error, "the bank could not accept a connection");
                sleep(ACCEPT_RETRY_PAUSE).await;
            }
        }
    }
    // Also serve the connections that still wait in the listen backlog, because they may already carry requests.
    let Ok(listener) = listener.into_std() else { return };
    while let Ok((stream, _)) = listener.accept() {
        match stream.set_nonblocking(true).and_then(|()| TcpStream::from_std(stream)) {
            Ok(stream) => start(stream),
            Err(error) => tracing::warn!(%error, "the bank could not serve a connection"),
        }
    }
}

/// Handles the requests of one connection, one after the other.
async fn serve_connection(stream: ClientStream, router: Router, closing: CancellationToken) {
    let service = service_fn(move |request: Request<Incoming>| router.clone().call(request));
    // With `half_close`, a running request continues after the client closes its sending side.
    let connection = http1::Builder::new().half_close(true).serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let ended = match closing.run_until_cancelled(&mut connection).await {
        Some(ended) => ended,
        // The bank is shutting down. Keep serving the connection: its stream returns the requests that have already
        // arrived, followed by EOF.
        None => connection.await,
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a connection to the bank ended early");
    }
}

/// The bank's side of a connection. If the client disconnects, reads return EOF and writes are discarded. During
/// shutdown, reads return the bytes that have already arrived, and then EOF.
struct ClientStream {
    stream: TcpStream,
    closing: CancellationToken,
}

impl ClientStream {
    /// Reads what the kernel has already received, without waiting. If there is nothing, the caller sees EOF.
    fn read_rest(&self, buffer: &mut ReadBuf<'_>) {
        // Ask the kernel directly, because tokio notices new bytes with a delay.
        let read = recv(self.stream.as_raw_fd(), buffer.initialize_unfilled(), MsgFlags::MSG_DONTWAIT);
        buffer.advance(read.unwrap_or_default());
    }
}

impl AsyncRead for ClientStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match Pin::new(&mut self.stream).poll_read(cx, buffer) {
            Poll::Pending if self.closing.is_cancelled() => self.read_rest(buffer),
            Poll::Pending => return Poll::Pending,
            Poll::Ready(Ok(())) => {}
            Poll::Ready(Err(error)) => tracing::debug!(%error, "a connection to the bank broke"),
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for ClientStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes).map(|written| Ok(written.unwrap_or(bytes.len())))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx).map(|_| Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx).map(|_| Ok(()))
    }
}
