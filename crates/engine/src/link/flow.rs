//! The queue of one direction of one connection: chunks that were read but not passed on yet, each with the earliest
//! time at which it may pass. Bytes are never reordered, only `replace` changes them, and the end of the stream is
//! queued like a chunk. This module does no I/O and reads no clock: time and rules are arguments.

use std::collections::VecDeque;
use std::ops::Range;

use domain::action::Direction;

use super::delay::Jitter;
use super::rules::LinkRules;

/// Maximum number of queued bytes per direction. At this limit the link stops reading, and TCP slows the sender down.
pub(super) const MAX_QUEUED_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StreamEnd {
    /// The sender has closed its side. The other direction stays open.
    Fin,
    /// The connection broke.
    Reset,
}

/// What the link should do next with the queue.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum FlowStep<'a> {
    /// Wait until something arrives or the rules change.
    Nothing,
    /// Wait until this time, in microseconds.
    At(u64),
    Bytes(&'a [u8]),
    /// Forward the FIN or reset.
    End(StreamEnd),
}

#[derive(Debug)]
struct QueuedChunk {
    arrived_us: u64,
    due_us: u64,
    item: QueueItem,
}

#[derive(Debug)]
enum QueueItem {
    Bytes { bytes: Vec<u8>, forwarded_bytes: usize },
    End(StreamEnd),
}

/// Buffers one direction of a connection. Add input with `push` and `push_end`, ask `next` what to forward, and call
/// `consume` after each write.
#[derive(Debug)]
pub(super) struct FlowBuffer {
    direction: Direction,
    queue: VecDeque<QueuedChunk>,
    bytes_queued: usize,
    /// How many bytes were pushed in all.
    bytes_pushed: usize,

    /// The time at which unread bytes were first noticed in the kernel's socket buffer.
    waiting_since_us: Option<u64>,
    has_ended: bool,
    jitter: Jitter,
}

impl FlowBuffer {
    pub(super) fn new(connection: u64, direction: Direction) -> FlowBuffer {
        FlowBuffer {
            direction,
            queue: VecDeque::new(),
            bytes_queued: 0,
            bytes_pushed: 0,

            waiting_since_us: None,
            has_ended: false,
            jitter: Jitter::new(connection, direction),
        }
    }

    pub(super) fn may_read(&self, rules: &LinkRules) -> bool {
        rules.may_read() && !self.has_ended && self.bytes_queued < MAX_QUEUED_BYTES
    }

    /// Whether to watch the socket for incoming bytes without reading them. During a partition, this tells the link
    /// when the blocked bytes arrived.
    pub(super) fn should_watch(&self, rules: &LinkRules) -> bool {
        !rules.may_read() && !self.has_ended && self.waiting_since_us.is_none()
    }

    /// Records that the socket's receive buffer has unread bytes.
    pub(super) fn note_waiting(&mut self, now_us: u64) {
        self.waiting_since_us = Some(now_us);
    }

    /// Records that the socket's receive buffer is empty.
    pub(super) fn note_empty(&mut self) {
        self.waiting_since_us = None;
    }

    pub(super) fn push(&mut self, bytes: &[u8], now_us: u64, rules: &LinkRules) {
        self.bytes_queued += bytes.len();
        self.bytes_pushed += bytes.len();
        self.enqueue(QueueItem::Bytes { bytes: bytes.to_vec(), forwarded_bytes: 0 }, now_us, rules);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes_queued == 0
    }

    /// Whether the bytes from this position of the pushed stream on are all still queued.
    pub(super) fn has_all_from(&self, position: usize) -> bool {
        self.bytes_pushed - position <= self.bytes_queued
    }

    /// Replaces a queued part of the pushed stream. It must lie behind every part that was replaced before.
    pub(super) fn replace(&mut self, part: Range<usize>, substitute: &[u8]) {
        let mut chunk_end = self.bytes_pushed;
        for chunk in self.queue.iter_mut().rev() {
            let QueueItem::Bytes { bytes, .. } = &mut chunk.item else { continue };
            let length = bytes.len();
            let index_in_chunk = |position: usize| length.saturating_sub(chunk_end.saturating_sub(position));
            let range_in_chunk = index_in_chunk(part.start)..index_in_chunk(part.end);
            if chunk_end - part.start <= length {
                bytes.splice(range_in_chunk, substitute.iter().copied());
                break;
            }
            bytes.drain(range_in_chunk);
            chunk_end -= length;
        }
        self.queue.retain(|chunk| !matches!(&chunk.item, QueueItem::Bytes { bytes, .. } if bytes.is_empty()));
        self.bytes_queued = self.bytes_queued - part.len() + substitute.len();
    }

    pub(super) fn push_end(&mut self, end: StreamEnd, now_us: u64, rules: &LinkRules) {
        self.has_ended = true;
        self.enqueue(QueueItem::End(end), now_us, rules);
    }

    fn enqueue(&mut self, item: QueueItem, now_us: u64, rules: &LinkRules) {
        let arrived_us = self.waiting_since_us.take().unwrap_or(now_us);
        // A chunk must not overtake the one before it.
        let last_due_us = self.queue.back().map_or(0, |last| last.due_us);
        let due_us = now_us.saturating_add(self.jitter.draw_us(&rules.delay)).max(last_due_us);
        self.queue.push_back(QueuedChunk { arrived_us, due_us, item });
    }

    pub(super) fn next(&self, now_us: u64, rules: &LinkRules) -> FlowStep<'_> {
        match self.queue.front() {
            Some(next) if rules.may_pass(self.direction) => match &next.item {
                _ if next.due_us > now_us && !rules.is_delay_lifted => FlowStep::At(next.due_us),
                QueueItem::Bytes { bytes, forwarded_bytes } => FlowStep::Bytes(&bytes[*forwarded_bytes..]),
                QueueItem::End(end) => FlowStep::End(*end),
            },
            _ => FlowStep::Nothing,
        }
    }

    /// Dequeues `count` forwarded bytes. Returns how long the link delayed them, in microseconds.
    pub(super) fn consume(&mut self, count: usize, now_us: u64) -> u64 {
        let Some(QueuedChunk { arrived_us, item: QueueItem::Bytes { bytes, forwarded_bytes }, .. }) =
            self.queue.front_mut()
        else {
            return 0;
        };
        let kept_us = now_us.saturating_sub(*arrived_us);
        *forwarded_bytes += count;
        self.bytes_queued -= count;
        if *forwarded_bytes == bytes.len() {
            self.queue.pop_front();
        }
        kept_us
    }
}

#[cfg(test)]
mod tests {
    use super::super::delay::Delay;
    use super::super::rules::HeldDirections;
    use super::*;

    fn flow() -> FlowBuffer {
        FlowBuffer::new(1, Direction::Request)
    }

    fn delayed(ms: u64, jitter_ms: u64) -> LinkRules {
        LinkRules { delay: Delay { ms, jitter_ms, seed: 5 }, ..LinkRules::default() }
    }

    fn hold_requests() -> LinkRules {
        LinkRules { hold: HeldDirections { requests: true, replies: false }, ..LinkRules::default() }
    }

    #[test]
    fn without_faults_bytes_pass_at_once_and_then_the_end() {
        let (mut flow, rules) = (flow(), LinkRules::default());
        flow.push(b"abc", 10, &rules);
        flow.push_end(StreamEnd::Fin, 11, &rules);
        assert_eq!(flow.next(11, &rules), FlowStep::Bytes(b"abc"));
        assert_eq!(flow.consume(1, 11), 1);
        assert_eq!(flow.next(12, &rules), FlowStep::Bytes(b"bc"), "a write may take only some of the bytes");
        flow.consume(2, 12);
        assert_eq!(flow.next(12, &rules), FlowStep::End(StreamEnd::Fin));
        assert!(!flow.may_read(&rules), "nothing is read after the end");
    }

    #[test]
    fn parts_are_replaced_wherever_the_chunks_end() {
        let rules = LinkRules::default();
        for size in 1..=10 {
            let mut flow = flow();
            b"0123456789".chunks(size).for_each(|chunk| flow.push(chunk, 0, &rules));
            flow.consume(1, 0);
            assert!(flow.has_all_from(1) && !flow.has_all_from(0));
            flow.replace(1..3, b"longer");
            flow.replace(4..9, b"-");
            let mut forwarded_bytes = Vec::new();
            while let FlowStep::Bytes(bytes) = flow.next(0, &rules) {
                forwarded_bytes.push(bytes[0]);
                flow.consume(1, 0);
            }
            assert_eq!(forwarded_bytes, b"longer3-9");
            assert!(flow.is_empty());
        }
    }

    #[test]
    fn delayed_chunks_travel_in_parallel() {
        let (mut flow, rules) = (flow(), delayed(10, 0));
        flow.push(b"a", 0, &rules);
        flow.push(b"b", 1_000, &rules);
        assert_eq!(flow.next(9_999, &rules), FlowStep::At(10_000));
        assert_eq!(flow.next(10_000, &rules), FlowStep::Bytes(b"a"));
        flow.consume(1, 10_000);
        assert_eq!(flow.next(10_000, &rules), FlowStep::At(11_000));
    }

    #[test]
    fn jitter_does_not_reorder_chunks() {
        let (mut flow, rules) = (flow(), delayed(0, 50));
        for n in 0..100u8 {
            flow.push(&[n], u64::from(n), &rules);
        }
        let mut now = 0;
        for n in 0..100u8 {
            while let FlowStep::At(due) = flow.next(now, &rules) {
                assert!(due > now);
                now = due;
            }
            assert_eq!(flow.next(now, &rules), FlowStep::Bytes(&[n]));
            flow.consume(1, now);
        }
    }

    #[test]
    fn bytes_on_their_way_keep_their_delay_when_the_delay_ends() {
        let mut flow = flow();
        flow.push(b"a", 0, &delayed(10, 0));
        flow.push(b"b", 1, &LinkRules::default());
        assert_eq!(flow.next(1, &LinkRules::default()), FlowStep::At(10_000), "b does not overtake a");
    }

    #[test]
    fn a_cut_stops_reading_and_passing() {
        let mut flow = flow();
        let cut = LinkRules { cut: true, ..LinkRules::default() };
        flow.push(b"a", 0, &LinkRules::default());
        assert!(!flow.may_read(&cut));
        assert_eq!(flow.next(5, &cut), FlowStep::Nothing);
        assert_eq!(flow.next(5, &LinkRules::default()), FlowStep::Bytes(b"a"));
    }

    #[test]
    fn time_in_the_socket_buffer_counts_as_delay() {
        let mut flow = flow();
        let cut = LinkRules { cut: true, ..LinkRules::default() };
        assert!(flow.should_watch(&cut));
        flow.note_waiting(100);
        assert!(!flow.should_watch(&cut), "the bytes were noticed already");
        flow.push(b"a", 900, &LinkRules::default());
        assert_eq!(flow.consume(1, 1_000), 900);
    }

    #[test]
    fn spurious_readiness_does_not_count_as_delay() {
        let mut flow = flow();
        flow.note_waiting(100);
        flow.note_empty();
        flow.push(b"a", 900, &LinkRules::default());
        assert_eq!(flow.consume(1, 1_000), 100);
    }

    #[test]
    fn a_hold_affects_one_direction_and_reads_up_to_a_limit() {
        let (mut flow, mut reply) = (flow(), FlowBuffer::new(1, Direction::Reply));
        flow.push(b"a", 0, &hold_requests());
        reply.push(b"b", 0, &hold_requests());
        assert_eq!(flow.next(1 << 40, &hold_requests()), FlowStep::Nothing);
        assert_eq!(reply.next(0, &hold_requests()), FlowStep::Bytes(b"b"));
        flow.push(&vec![0; MAX_QUEUED_BYTES - 2], 1, &hold_requests());
        assert!(flow.may_read(&hold_requests()));
        flow.push(b"z", 2, &hold_requests());
        assert!(!flow.may_read(&hold_requests()));
        flow.consume(1, 3);
        assert!(flow.may_read(&LinkRules::default()));
    }

    #[test]
    fn a_held_and_delayed_chunk_passes_when_both_allow_it() {
        let mut flow = flow();
        let both = LinkRules { delay: Delay { ms: 10, ..Delay::default() }, ..hold_requests() };
        flow.push(b"a", 0, &both);
        assert_eq!(flow.next(20_000, &both), FlowStep::Nothing);
        assert_eq!(flow.next(5_000, &delayed(10, 0)), FlowStep::At(10_000));
        assert_eq!(flow.next(10_000, &delayed(10, 0)), FlowStep::Bytes(b"a"));
    }
}
