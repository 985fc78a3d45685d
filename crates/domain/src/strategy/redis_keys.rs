//! The Redis commands that `redis-set-nx` and `redlock` share, and a model that simulates them. Each Lua script touches
//! a single key, so that it also works on Redis Cluster. One deliberately broken variant violates this rule.

/// Takes the lock if the key is missing. The node deletes the key when the lease has expired.
pub const SET: &str = "SET $1 $2 NX PX $3";
/// Releases the lock, but only if the key still contains this replica's token.
pub const DELETE_OWN: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then
  return redis.call('DEL', KEYS[1])
end
return 0";
/// Renews the lease, but only if the key still contains this replica's token.
pub const EXTEND_OWN: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then
  return redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
return 0";

// The commands below are used only by variants of the Redis strategies.

/// Like [`DELETE_OWN`], and wakes waiting replicas through a second key.
pub const DELETE_OWN_AND_SIGNAL: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('RPUSH', KEYS[2], '1')
  redis.call('PEXPIRE', KEYS[2], 1000)
  return redis.call('DEL', KEYS[1])
end
return 0";
/// Releases the lock, even if another replica holds it.
pub const DELETE: &str = "DEL $1";
/// Like [`SET`], with the lease in whole seconds.
pub const SET_SECONDS: &str = "SET $1 $2 NX EX $3";
/// Like [`SET`], but also succeeds if the key already holds the caller's token.
pub const SET_OR_SAME: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then
  return redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
end
return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])";
/// Checks whether the lock is free. This is the first half of a non-atomic acquisition, before [`OVERWRITE`].
pub const LOOK: &str = "GET $1";
/// Takes the lock after [`LOOK`], overwriting any key that was set in between.
pub const OVERWRITE: &str = "SET $1 $2 PX $3";
/// Takes the lock without an expiry. A separate [`EXPIRE`] command follows.
pub const SET_WITHOUT_EXPIRY: &str = "SETNX $1 $2";
/// Sets the expiry of a lock that was taken with [`SET_WITHOUT_EXPIRY`].
pub const EXPIRE: &str = "PEXPIRE $1 $2";
/// Blocks until one Redis standby has acknowledged all writes made on this connection.
pub const WAIT: &str = "WAIT 1 $1";
