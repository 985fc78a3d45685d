-- One row per lock, for lease-based strategies. All times are from the database's clock.
create table locks (
    name       text primary key,
    -- New for each acquisition. Null after the holder has released the lock.
    token      text,
    -- The holder's name, for people to read. Only a broken variant compares it.
    owner      text,
    granted_at timestamptz,
    expires_at timestamptz not null
);

-- The current epoch (fencing token) of each lock. Guards read no other lock state.
create table lock_epochs (
    name  text primary key,
    epoch bigint not null
);

-- Epochs for strategies whose store cannot generate them. A replica takes one before each attempt to acquire the lock,
-- and publishes it after a grant.
create sequence lock_epochs_minted;
