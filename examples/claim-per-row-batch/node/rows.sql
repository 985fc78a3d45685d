-- One row for each message or payment, of any number of jobs.
create table if not exists work_rows (
    job text not null,
    -- Says what the row is for, as in 'send-mails/order-42', so that it is never added twice.
    -- It is also the idempotency key, which the job percent-encodes to fit into a header.
    key text primary key,
    -- What to send. It stays the same in each attempt.
    payload text not null,
    -- When the row was added or, in a batch, its tick.
    planned_at timestamptz not null default now(),
    state text not null default 'ready' check (state in ('ready', 'sending', 'sent', 'doubtful', 'failed')),
    attempts integer not null default 0,
    -- The end of the claim while the row is `sending`, and of the wait for a retry while it is `ready`.
    not_before timestamptz not null default now(),
    -- The random id of the latest claim.
    claim text,
    constraint key_must_begin_with_the_job check (starts_with(key, job))
);

create index if not exists work_rows_open on work_rows (job, not_before) where state <> 'sent';
