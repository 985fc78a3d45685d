-- Sink `ledger`: records an effect as accepted, or as rejected by the first guard in the list that objects. Returns
-- that guard, or null if accepted. This is a function and not a plain insert, because each statement in a function
-- takes a new snapshot, so the guards see what was committed while the function waited for a lock.
create function settle(
    attempt text, lock text, schedule text, fire_at timestamptz, replica text, epoch bigint, guards text[]
) returns text
language plpgsql as $$
declare
    guard    text;
    objects  boolean := false;
begin
    if cardinality(guards) > 0 then
        -- Serialize guarded effects per lock. This advisory lock uses the two-key form, so that it cannot collide with
        -- the single-key advisory locks of the strategies.
        perform pg_advisory_xact_lock(1, hashtext(settle.lock));
    end if;
    foreach guard in array guards loop
        objects := case guard
            when 'max-seen' then exists (
                select from ledger l
                 where l.lock = settle.lock and l.accepted
                   and (l.epoch > settle.epoch or (l.epoch is not null and settle.epoch is null)))
            -- FOR SHARE locks the epoch's row, so that no newer epoch can be published until this transaction commits.
            when 'current-epoch' then not exists (
                select from lock_epochs e where e.name = settle.lock and e.epoch = settle.epoch for share)
            when 'unique-slot' then exists (
                select from ledger l
                 where l.schedule = settle.schedule and l.fire_at = settle.fire_at and l.accepted)
        end;
        exit when objects;
    end loop;
    insert into ledger (attempt, lock, schedule, fire_at, replica, epoch, accepted, rejected_by)
    values (settle.attempt, settle.lock, settle.schedule, settle.fire_at, settle.replica, settle.epoch,
            not objects, case when objects then guard end);
    return case when objects then guard end;
end
$$;
