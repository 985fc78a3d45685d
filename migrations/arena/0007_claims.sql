-- One row per slot, for strategy `pg-claim`. All times are from the database's clock.
create table slot_claims (
    -- The lock's name: `schedule@milliseconds`.
    slot         text primary key,
    -- sending: the slot's idempotency key was written, and its effect may have been sent. doubtful: the attempt has
    -- ended, and nobody knows whether the effect arrived.
    state        text not null default 'due' check (state in ('due', 'claimed', 'sending', 'done', 'doubtful')),
    -- A claim is a compare-and-set on this column. Each claim increases the version, so it also serves as the epoch.
    version      bigint not null default 0,
    -- The token of the replica that claimed the slot.
    picked_by    text,
    -- The name of that replica, for people to read. Nothing compares it.
    owner        text,
    -- The claim expires when its last heartbeat is older than `lease_ms`.
    heartbeat_at timestamptz,
    lease_ms     bigint,
    -- All final states that the slot was ever given. More than one means that something is broken.
    ended        text[] not null default '{}'
);

-- Rows for strategy `pg-row-lock` to lock. They contain no state.
create table row_locks (
    name text primary key
);

create trigger tell after insert or update or delete on slot_claims
    for each row execute function tell_row('slot');
create trigger tell after insert or update or delete on row_locks
    for each row execute function tell_row('name');

grant select, insert, update on slot_claims to aegis_replica;
-- SELECT ... FOR UPDATE requires the UPDATE privilege.
grant select, insert, update on row_locks to aegis_replica;
