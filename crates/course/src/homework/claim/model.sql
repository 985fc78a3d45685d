with picked as materialized (
  select id from slot
  where state = 'due' and fire_at <= clock_timestamp()
  order by fire_at
  limit 1
  for update skip locked
)
update slot
set state = 'claimed', claimed_by = $1, token = $2
from picked
where slot.id = picked.id
returning slot.id
