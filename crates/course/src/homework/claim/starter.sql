-- $1: your replica's name (text). $2: your token (text).
-- Claim the earliest tick that is due and free, and return its id.
-- If there is none, return no row. Never wait, never fail.
update slot
set state = 'claimed', claimed_by = $1, token = $2
where id = (
  select id from slot
  where state = 'due' and fire_at <= clock_timestamp()
  order by fire_at
  limit 1
)
returning id
