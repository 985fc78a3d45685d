//! The SQL of `pg-row-lock` and its variants.

pub const ENSURE: &str = "\
insert into row_locks (name) values ($1::text)
on conflict (name) do nothing";

/// Begins a READ COMMITTED transaction, whatever the session's default is. At a stricter level, a replica that waited
/// for the lock might not see what the previous holder wrote.
pub const BEGIN: &str = "begin isolation level read committed";
pub const BEGIN_REPEATABLE: &str = "begin isolation level repeatable read";

pub const ACQUIRE: &str = "select name from row_locks where name = $1::text for update nowait";
/// Locks the row. If another transaction holds the lock, blocks for up to the session's `lock_timeout`.
pub const ACQUIRE_WAITING: &str = "select name from row_locks where name = $1::text for update";

/// Sent after waiting for the row lock, to confirm that the transaction is still open. The replica cannot know exactly
/// when it got the lock, so this statement also restarts the idle timeout at a known time.
pub const CONFIRM: &str = "select name from row_locks where name = $1::text";

pub const COMMIT: &str = "commit";
pub const ROLLBACK: &str = "rollback";
