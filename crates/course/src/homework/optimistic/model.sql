update slot set state = 'claimed', claimed_by = $3, version = version + 1
where id = $1 and version = $2
returning version
