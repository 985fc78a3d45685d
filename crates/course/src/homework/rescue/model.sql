with dead as (
  select id from slot
  where state = 'claimed' and heartbeat_at < clock_timestamp() - $1 * interval '1 ms'
  for update skip locked
)
update slot set state = 'due', claimed_by = null, token = null
from dead where slot.id = dead.id
returning slot.id
