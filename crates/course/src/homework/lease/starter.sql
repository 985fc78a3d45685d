-- $1: the lock's name (text). $2: the holder (text).
-- $3: the token (text).
-- $4: the lease in ms (bigint). $5: your replica's clock (timestamptz).
-- If you get the lease, return one row with `token` and `epoch`
-- (the fencing token).
-- If it is held, return no row and change nothing.
insert into lease (name, holder, token, epoch, expires_at)
values ($1, $2, $3, 1, $5 + $4 * interval '1 ms')
on conflict (name) do update
  set holder = $2, token = $3, epoch = lease.epoch + 1,
      expires_at = $5 + $4 * interval '1 ms'
  where lease.expires_at <= $5
returning token, epoch
