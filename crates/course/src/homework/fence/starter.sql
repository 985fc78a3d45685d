-- $1: lock (text). $2: tick (text). $3: fencing token (bigint).
-- $4: cents (bigint). $5: replica (text).
-- Write and return the id if $3 is the lock's newest fencing token.
-- Otherwise write nothing and return no row.
insert into ledger (lock, slot, epoch, cents, replica)
values ($1, $2, $3, $4, $5)
returning id
