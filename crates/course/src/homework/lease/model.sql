insert into lease (name, holder, token, epoch, expires_at)
values ($1, $2, $3, 1, clock_timestamp() + $4 * interval '1 ms')
on conflict (name) do update
  set holder = $2, token = $3, epoch = lease.epoch + 1, expires_at = clock_timestamp() + $4 * interval '1 ms'
  where lease.expires_at <= clock_timestamp()
returning token, epoch
