use locks::action::Direction::{Reply, Request};
use locks::ids::Endpoint;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{Decoder, Direction, Hold, RequestCounter, Rules};

/// Feeds `bytes` to the decoder in chunks, as if a `hold` fault were active.
fn feed(decoder: &mut Decoder, direction: Direction, bytes: &[u8], chunk: usize) -> Vec<String> {
    let rules = Rules { hold: Hold { requests: true, replies: false }, ..Rules::default() };
    let messages = bytes.chunks(chunk).flat_map(|chunk| decoder.feed(direction, chunk, &rules));
    messages.map(|message| format!("{}{}", message.text, if message.is_held { " (held)" } else { "" })).collect()
}

fn message(kind: &str, body: &str) -> Vec<u8> {
    [kind.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body.as_bytes()].concat()
}

#[test]
fn hold_waits_for_the_first_redis_write_however_the_bytes_arrive() {
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::Redis(1), RequestCounter::default());
        let requests = b"*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\nget a\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$3\r\nx\ny\r\n";
        assert_eq!(feed(decoder, Request, requests, chunk), ["HELLO 3", "get a", "SET a x y (held)"]);
        assert_eq!(feed(decoder, Reply, b"%1\r\n+proto\r\n:3\r\n$-1\r\n", chunk), ["proto 3", "(nil)"]);
        assert!(decoder.is_caught());
        assert_eq!(feed(decoder, Reply, b"+OK\r\n+unasked\r\n", chunk), ["OK"]);
        assert!(!decoder.is_caught());
    }
}

#[test]
fn numbered_hold_counts_across_connections_and_knows_no_commands() {
    let counter = RequestCounter::default();
    let rules = Rules { hold: Hold { requests: true, replies: false }, first_held: Some(2), ..Rules::default() };
    let caught = [&b"SET a 1\r\n"[..], b"GET a\r\n", b"PING\r\n"].map(|request| {
        let mut decoder = Decoder::new(Endpoint::Redis(1), counter.clone());
        decoder.feed(Request, request, &rules)[0].is_held && decoder.is_caught()
    });
    assert_eq!(caught, [false, true, true]);
}

#[test]
fn postgres_statements_are_shown_with_their_parameters() {
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::Postgres, RequestCounter::default());
        let requests = [
            message("", "\0\x03\0\0user\0a\0\0"),
            message("P", "s\0select pg_advisory_lock($1)\0\0\0"),
            message("B", "\0s\0\0\0\0\x01\0\0\0\x02\0\x07"),
            message("S", ""),
        ];
        assert_eq!(
            feed(decoder, Request, &requests.concat(), chunk),
            ["(connect)", "select pg_advisory_lock($1) -- 7 (held)"]
        );
        let replies = [message("Z", "I"), message("E", "SERROR\0Mtimeout\0\0"), message("Z", "I")];
        assert_eq!(feed(decoder, Reply, &replies.concat(), chunk), ["ready", "error: timeout"]);
    }
}

#[test]
fn zookeeper_pings_are_omitted_and_do_not_end_a_hold() {
    let ints = |ints: &[i32]| ints.iter().flat_map(|int| int.to_be_bytes()).collect::<Vec<_>>();
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::ZooKeeper, RequestCounter::default());
        let requests = [ints(&[4, 0]), ints(&[8, -2, 11]), ints(&[14, 1, 1, 2]), b"/a".to_vec()].concat();
        assert_eq!(feed(decoder, Request, &requests, chunk), ["(connect)", "create /a (held)"]);
        assert_eq!(feed(decoder, Reply, &ints(&[4, 0, 16, -2, 0, 0, 0]), chunk), ["connected"]);
        assert!(decoder.is_caught());
        assert_eq!(feed(decoder, Reply, &ints(&[16, 1, 0, 0, -110]), chunk), ["node exists"]);
    }
}

#[test]
fn each_grpc_message_of_a_stream_is_one_request() {
    let frame = |kind: u8, flags: u8, stream: u8, body: &[u8]| {
        [&[0, 0, body.len() as u8, kind, flags, 0, 0, 0, stream], body].concat()
    };
    let grpc = |message: &[u8]| [&[0, 0, 0, 0, message.len() as u8], message].concat();
    let header = |name: &str, value: &str| {
        [&[0, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat()
    };
    let requests = [
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
        frame(4, 0, 0, b""),
        frame(1, 4, 1, &header(":path", "/etcdserverpb.KV/Range")),
        frame(0, 1, 1, &grpc(b"\x0a\x05/lock")),
        frame(1, 4, 3, &header(":path", "/etcdserverpb.Lease/LeaseKeepAlive")),
        frame(0, 0, 3, &[grpc(b"\x08\x07"), grpc(b"\x08\x07")].concat()),
    ];
    let replies = [frame(0, 0, 1, &grpc(b"\x0a\x00\x20\x01")), frame(0, 0, 3, &grpc(b"\x10\x07\x18\x02"))];
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::Etcd, RequestCounter::default());
        assert_eq!(
            feed(decoder, Request, &requests.concat(), chunk),
            ["Range /lock", "LeaseKeepAlive (held)", "LeaseKeepAlive"]
        );
        assert_eq!(feed(decoder, Reply, &replies.concat(), chunk), ["count 1", "TTL 2"]);
        assert!(decoder.is_caught());
        assert_eq!(feed(decoder, Reply, &frame(1, 5, 3, &header("grpc-status", "14")), chunk), ["error 14"]);
        assert!(!decoder.is_caught());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_bytes_give_printable_text(bytes in "(\0\0\0\x08\0\x03\0\0)?([QPBSDEZ]\0\0\0[\0-\x0c]|[*$%:][-0-9]{1,2}\r\n|[\0-\x03é]){0,40}") {
        for endpoint in [Endpoint::Postgres, Endpoint::Redis(1), Endpoint::ZooKeeper, Endpoint::Etcd] {
            let decoder = &mut Decoder::new(endpoint, RequestCounter::default());
            for direction in [Request, Reply] {
                prop_assert!(!feed(decoder, direction, bytes.as_bytes(), 7).concat().contains(char::is_control));
            }
        }
    }
}
