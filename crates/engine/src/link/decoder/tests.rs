use domain::action::Direction::{Reply, Request};
use domain::ids::Endpoint;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{Decoded, Decoder, Direction, HeldDirections, LinkRules, RequestCounter};
use crate::wire::postgres::{encode, encode_startup};

/// Feeds `bytes` to the decoder in chunks, as if a `hold` fault were active.
fn feed(decoder: &mut Decoder, direction: Direction, bytes: &[u8], chunk: usize) -> Vec<String> {
    let rules = LinkRules { hold: HeldDirections { requests: true, replies: false }, ..LinkRules::default() };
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
        assert!(decoder.has_held_request());
        assert_eq!(feed(decoder, Reply, b"+OK\r\n+unasked\r\n", chunk), ["OK"]);
        assert!(!decoder.has_held_request());
    }
}

#[test]
fn begin_does_not_hide_the_row_count_behind_it() {
    let decoder = &mut Decoder::new(Endpoint::Postgres, RequestCounter::default());
    let requests = [encode_startup(&[]), message("Q", "begin; update t set a = 1\0"), message("Q", "begin\0")];
    feed(decoder, Request, &requests.concat(), 9);
    let replies = [("Z", "I"), ("C", "BEGIN\0"), ("C", "UPDATE 0\0"), ("Z", "T"), ("C", "BEGIN\0"), ("Z", "T")];
    let replies = replies.map(|(kind, body)| message(kind, body)).concat();
    assert_eq!(feed(decoder, Reply, &replies, 9), ["ready", "UPDATE 0", "BEGIN"]);
}

#[test]
fn numbered_hold_counts_across_connections_and_knows_no_commands() {
    let counter = RequestCounter::default();
    let rules = LinkRules {
        hold: HeldDirections { requests: true, replies: false },
        first_held_request: Some(2),
        ..LinkRules::default()
    };
    let caught = [&b"SET a 1\r\n"[..], b"GET a\r\n", b"PING\r\n"].map(|request| {
        let mut decoder = Decoder::new(Endpoint::Redis(1), counter.clone());
        decoder.feed(Request, request, &rules)[0].is_held && decoder.has_held_request()
    });
    assert_eq!(caught, [false, true, true]);
}

#[test]
fn postgres_statements_are_shown_with_their_parameters() {
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::Postgres, RequestCounter::default());
        let requests = [
            message("", "\0\x03\0\0user\0a\0\0"),
            message("P", "s\0select pg_advisory_lock($1)\0\0\x01\0\0\0\x15"),
            message("B", "\0s\0\0\x01\0\x01\0\x01\0\0\0\x02\0\x07"),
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
fn an_empty_statement_has_a_name() {
    assert_eq!(feed(&mut session(), Request, &message("Q", "\0"), 9), ["(ping)"]);
}

/// A connection to Postgres whose handshake is over.
fn session() -> Decoder {
    let mut decoder = Decoder::new(Endpoint::Postgres, RequestCounter::default());
    feed(&mut decoder, Request, &encode_startup(&[]), 99);
    feed(&mut decoder, Reply, &message("Z", "I"), 99);
    decoder
}

fn messages(all: &[(&str, &str)]) -> Vec<u8> {
    all.iter().flat_map(|(kind, body)| message(kind, body)).collect()
}

/// The body of a row with one column.
fn row(value: &[u8]) -> Vec<u8> {
    [&[0, 1], &(value.len() as u32).to_be_bytes()[..], value].concat()
}

/// Executes the unnamed statement with one binary parameter, and asks for binary columns.
fn execute(value: &[u8]) -> Vec<u8> {
    let bind = [&b"\0\0\0\x01\0\x01"[..], &row(value), b"\0\x01\0\x01"].concat();
    [encode(b'B', &bind), message("E", "\0\0\0\0\0")].concat()
}

#[track_caller]
fn assert_in_step(decoder: &mut Decoder) {
    let request = decoder.feed(Request, &message("Q", "select 7\0"), &LinkRules::default()).remove(0);
    let reply =
        decoder.feed(Reply, &[encode(b'D', &row(b"7")), message("Z", "I")].concat(), &LinkRules::default()).remove(0);
    assert_eq!((request.text.as_str(), reply.text.as_str(), reply.nth), ("select 7", "7", request.nth));
    assert!(!decoder.has_held_request());
}

#[test]
fn replies_stay_with_their_requests_after_each_kind_of_copy() {
    let extended = [("P", "\0copy t from stdin\0\0\0"), ("B", "\0\0\0\0\0\0\0\0"), ("E", "\0\0\0\0\0")];
    let kinds = [
        (message("Q", "copy t from stdin\0"), Vec::new()),
        ([messages(&extended), message("S", "")].concat(), message("S", "")),
        ([messages(&extended), message("H", "")].concat(), message("S", "")),
    ];
    for (start, end) in kinds {
        for (result, shown) in [(("C", "COPY 1\0"), "COPY 1"), (("E", "Mbad row\0\0"), "error: bad row")] {
            let decoder = &mut session();
            feed(decoder, Request, &start, 3);
            feed(decoder, Reply, &message("G", "\0\0\0"), 3);
            feed(decoder, Request, &[messages(&[("d", "1\n"), ("c", "")]), end.clone()].concat(), 3);
            assert!(decoder.has_held_request());
            assert_eq!(feed(decoder, Reply, &messages(&[result, ("Z", "I")]), 3), [shown]);
            assert_in_step(decoder);
        }
    }
}

#[test]
fn a_large_batch_is_one_request_whose_last_statement_counts() {
    let decoder = &mut session();
    let reads = [message("P", "\0select $1\0\0\0"), execute(b"a").repeat(1100)].concat();
    let batch = [reads, message("P", "\0delete from t\0\0\0"), execute(b"a"), message("S", "")].concat();
    let shown = feed(decoder, Request, &batch, 4096);
    assert!(matches!(&shown[..], [one] if one.starts_with("select $1") && one.ends_with("(held)")), "{shown:?}");
    feed(decoder, Reply, &message("Z", "I"), 99);
    assert_in_step(decoder);
}

#[test]
fn large_values_are_skipped_and_decoding_goes_on() {
    let large = "x".repeat(400_000);
    for chunk in [4099, 1 << 20] {
        let decoder = &mut session();
        let request = [message("P", "\0select $1\0\0\0"), execute(large.as_bytes()), message("S", "")].concat();
        assert_eq!(feed(decoder, Request, &request, chunk), ["select $1 -- (400000 bytes)"]);
        let reply = [encode(b'D', &row(large.as_bytes())), message("Z", "I")].concat();
        assert_eq!(feed(decoder, Reply, &reply, chunk), ["(400000 bytes)"]);
        let query = message("Q", &format!("select '{large}' for update\0"));
        assert!(feed(decoder, Request, &query, chunk)[0].ends_with("(held)"));
        feed(decoder, Reply, &message("Z", "I"), chunk);
        assert_in_step(decoder);

        let decoder = &mut Decoder::new(Endpoint::Redis(1), RequestCounter::default());
        let requests = format!("*2\r\n$4\r\nMGET\r\n$400000\r\n{large}\r\nPING\r\n");
        assert_eq!(feed(decoder, Request, requests.as_bytes(), chunk), ["MGET (400000 bytes)", "PING"]);
        let replies = format!("*100000\r\n{}+PONG\r\n", ":1\r\n".repeat(100_000));
        assert_eq!(feed(decoder, Reply, replies.as_bytes(), chunk)[1..], ["PONG"]);
    }
}

#[test]
fn binary_values_are_read_by_the_types_that_the_server_describes() {
    let cases: [(u32, &[u8], &str); 6] = [
        (21, &30_000_i16.to_be_bytes(), "30000"),
        (701, &1.5_f64.to_be_bytes(), "1.5"),
        (1184, &86_401_500_000_i64.to_be_bytes(), "2000-01-02 00:00:01.500+00"),
        (1184, &i64::MAX.to_be_bytes(), "\\x7fffffffffffffff"),
        (25, b"u0", "u0"),
        (99_999, b"u0", "\\x7530"),
    ];
    for (type_id, value, shown) in cases {
        let decoder = &mut session();
        feed(decoder, Request, &messages(&[("P", "\0select $1\0\0\0"), ("D", "S\0"), ("H", "")]), 3);
        let parameters = [&[0, 1], &type_id.to_be_bytes()[..]].concat();
        let columns = [&b"\0\x01a\0"[..], &[0; 6], &type_id.to_be_bytes(), &[0; 8]].concat();
        feed(decoder, Reply, &[encode(b't', &parameters), encode(b'T', &columns)].concat(), 3);
        let request = [execute(value), message("S", "")].concat();
        assert_eq!(feed(decoder, Request, &request, 3), [format!("select $1 -- {shown}")]);
        assert_eq!(feed(decoder, Reply, &[encode(b'D', &row(value)), message("Z", "I")].concat(), 3), [shown]);
    }
}

#[test]
fn a_fatal_error_and_a_cancel_request_are_shown() {
    for (request, nth) in [(message("Q", "select 1\0"), 2), (Vec::new(), Decoded::UNASKED)] {
        let decoder = &mut session();
        feed(decoder, Request, &request, 3);
        let reply =
            decoder.feed(Reply, &message("E", "SFATAL\0VFATAL\0Mterminating\0\0"), &LinkRules::default()).remove(0);
        assert_eq!((reply.nth, reply.text.as_str()), (nth, "error: FATAL: terminating"));
    }
    let decoder = &mut Decoder::new(Endpoint::Postgres, RequestCounter::default());
    let cancel = [16, 80_877_102, 1, 2].map(u32::to_be_bytes).concat();
    assert_eq!(feed(decoder, Request, &cancel, 3), ["(cancel the running statement)"]);
}

#[test]
fn a_notification_of_redis_answers_no_request() {
    for chunk in 1..50 {
        let decoder = &mut Decoder::new(Endpoint::Redis(1), RequestCounter::default());
        feed(decoder, Request, b"BLPOP message 0\r\n", chunk);
        assert!(feed(decoder, Reply, b">2\r\n+invalidate\r\n*1\r\n+a\r\n", chunk).is_empty());
        assert!(decoder.has_held_request());
        assert_eq!(feed(decoder, Reply, b"*2\r\n+message\r\n+x\r\n", chunk), ["message x"]);
        for tag in ['>', '*'] {
            feed(decoder, Request, b"SUBSCRIBE a b\r\nPING\r\n", chunk);
            let replies = format!("{tag}3 +subscribe +a :1 {tag}3 +subscribe +b :2 {tag}3 +message +a +x +PONG ");
            assert_eq!(feed(decoder, Reply, replies.replace(' ', "\r\n").as_bytes(), chunk), ["subscribe b 2", "PONG"]);
        }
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
        assert!(decoder.has_held_request());
        assert_eq!(feed(decoder, Reply, &ints(&[16, 1, 0, 0, -110]), chunk), ["node exists"]);
    }
}

#[test]
fn a_binary_value_of_redis_is_one_word_with_escapes() {
    let decoder = &mut Decoder::new(Endpoint::Redis(1), RequestCounter::default());
    assert_eq!(feed(decoder, Request, b"*2\r\n$3\r\nGET\r\n$4\r\n\xff a\0\r\n", 9), [r"GET \xff\x20a\x00"]);
}

fn frame(kind: u8, flags: u8, stream: u8, body: &[u8]) -> Vec<u8> {
    [&[0, 0, body.len() as u8, kind, flags, 0, 0, 0, stream], body].concat()
}

fn grpc(message: &[u8]) -> Vec<u8> {
    [&[0, 0, 0, 0, message.len() as u8], message].concat()
}

fn header(name: &str, value: &str) -> Vec<u8> {
    [&[0, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat()
}

#[test]
fn a_reply_of_etcd_that_overtakes_another_stays_with_its_request() {
    let requests = [
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
        frame(1, 4, 1, &header(":path", "/etcdserverpb.KV/Txn")),
        // The tag after the key happens to be a readable character.
        frame(0, 1, 1, &grpc(b"\x0a\x09\x1a\x05/lock\x30\x00")),
        frame(1, 4, 3, &header(":path", "/etcdserverpb.Lease/LeaseKeepAlive")),
        frame(0, 0, 3, &grpc(b"\x08\x07")),
    ];
    let decoder = &mut Decoder::new(Endpoint::Etcd, RequestCounter::default());
    assert_eq!(feed(decoder, Request, &requests.concat(), 9), ["Txn /lock (held)", "LeaseKeepAlive"]);
    let replies = [frame(0, 0, 3, &grpc(b"\x18\x02")), frame(0, 0, 1, &grpc(b"\x10\x01"))];
    let replies = decoder.feed(Reply, &replies.concat(), &LinkRules::default());
    let pairs: Vec<_> = replies.iter().map(|reply| (reply.nth, reply.text.as_str())).collect();
    assert_eq!(pairs, [(2, "TTL 2"), (1, "succeeded")]);
}

#[test]
fn each_grpc_message_of_a_stream_is_one_request() {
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
        assert!(decoder.has_held_request());
        assert_eq!(feed(decoder, Reply, &frame(1, 5, 3, &header("grpc-status", "14")), chunk), ["error 14"]);
        assert!(!decoder.has_held_request());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_bytes_give_printable_text(bytes in "(\0\0\0\x08\0\x03\0\0)?([QPBSDEZTtGCc]\0\0\0[\0-\x0c]|[*$%:>][-0-9]{1,2}\r\n|[\0-\x03é]){0,40}") {
        for endpoint in [Endpoint::Postgres, Endpoint::Redis(1), Endpoint::ZooKeeper, Endpoint::Etcd] {
            let decoder = &mut Decoder::new(endpoint, RequestCounter::default());
            for direction in [Request, Reply] {
                prop_assert!(!feed(decoder, direction, bytes.as_bytes(), 7).concat().contains(char::is_control));
            }
        }
    }
}
