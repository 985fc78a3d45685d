//! Hashes the superuser's password in the form that Postgres stores (RFC 5802 and RFC 5803).
//!
//! Postgres would choose 4,096 iterations, which the client repeats for each new connection, and a run opens many.
//! Iterations only protect a password that can be guessed. The lab's have 128 random bits, so one is enough.

use base64::prelude::{BASE64_STANDARD, Engine};
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};

pub(super) fn verifier(random_password: &str) -> String {
    let salt: [u8; 16] = rand::random();
    let salted = hmac(random_password.as_bytes(), &[&salt[..], &1_u32.to_be_bytes()].concat());
    let stored_key = BASE64_STANDARD.encode(Sha256::digest(hmac(&salted, b"Client Key")));
    let server_key = BASE64_STANDARD.encode(hmac(&salted, b"Server Key"));
    format!("SCRAM-SHA-256$1:{}${stored_key}:{server_key}", BASE64_STANDARD.encode(salt))
}

fn hmac(key: &[u8], message: &[u8]) -> [u8; 32] {
    let mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.chain_update(message).finalize().into_bytes().into()
}
