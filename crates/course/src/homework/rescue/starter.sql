-- $1: the longest allowed silence in ms. $2: this replica's clock.
update slot set state = 'due', claimed_by = null, token = null
where state = 'claimed' and claimed_at < $2 - $1 * interval '1 ms'
returning id
