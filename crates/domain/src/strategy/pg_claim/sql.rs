//! The SQL of `pg-claim` and its variants.

/// Reads the slot's row, and creates it first if it is missing. If another replica inserts the row at the same moment,
/// the result is empty.
pub const LOOK: &str = "\
with added as (
  insert into slot_claims (slot) values ($1::text)
  on conflict (slot) do nothing
  returning *
)
select state, version, picked_by,
       heartbeat_at + lease_ms * interval '1 millisecond' <= clock_timestamp() as dead
  from (select * from added union all select * from slot_claims) as claim
 where slot = $1::text";

/// Claims the slot, and writes the claim's version to `lock_epochs` for the guards to check.
///
/// This statement and [`RENEW`] may block on a transaction that leaves the row unchanged. Postgres then stores the time
/// from before the wait as the heartbeat, so the claim expires early. This is safe, because the holder measures its
/// lease from the start of the call, which is even earlier.
macro_rules! claim {
    (token: $token:literal, owner: $owner:literal, lease: $lease:literal, conditions: $conditions:literal) => {
        concat!(
            "with claimed as (\n",
            "  update slot_claims\n",
            "     set state = 'claimed',\n",
            "         version = version + 1,\n",
            "         picked_by = ",
            $token,
            "::text,\n",
            "         owner = ",
            $owner,
            "::text,\n",
            "         heartbeat_at = clock_timestamp(),\n",
            "         lease_ms = ",
            $lease,
            "::bigint\n",
            "   where slot = $1::text\n",
            $conditions,
            "  returning slot, version\n",
            ")\n",
            "insert into lock_epochs as published (name, epoch)\n",
            "select slot, version from claimed\n",
            "on conflict (name) do update\n",
            "   set epoch = excluded.epoch\n",
            "returning epoch"
        )
    };
}

pub const CLAIM: &str = claim!(
    token: "$2", owner: "$3", lease: "$4",
    conditions: "     and version = $5::bigint\n     and state = 'due'\n"
);
pub const CLAIM_BY_ID: &str = claim!(token: "$2", owner: "$3", lease: "$4", conditions: "");

/// Takes over a claim whose heartbeat is overdue by the database's clock. If its effect may have been sent (state
/// `sending`), marks the slot as `doubtful` instead.
pub const RESCUE: &str = "\
with rescued as (
  update slot_claims
     set state = case state when 'claimed' then 'claimed' else 'doubtful' end,
         ended = case state when 'claimed' then ended else ended || 'doubtful'::text end,
         version = version + 1,
         picked_by = $2::text,
         owner = $3::text,
         heartbeat_at = clock_timestamp(),
         lease_ms = $4::bigint
   where slot = $1::text
     and version = $5::bigint
     and state in ('claimed', 'sending')
     and heartbeat_at + lease_ms * interval '1 millisecond' <= clock_timestamp()
  returning slot, version, state
), published as (
  insert into lock_epochs as published (name, epoch)
  select slot, version from rescued
  on conflict (name) do update
     set epoch = excluded.epoch
)
select version, state from rescued";

/// Updates the heartbeat. This also works for an overdue claim, as long as no other replica has taken it over.
pub const RENEW: &str = "\
update slot_claims
   set heartbeat_at = clock_timestamp()
 where slot = $1::text
   and version = $2::bigint
   and state in ('claimed', 'sending')";

/// Writes the slot's idempotency key (state `sending`). Only then may the effect be sent.
pub const KEY: &str = "\
update slot_claims
   set state = 'sending'
 where slot = $1::text
   and version = $2::bigint
   and state = 'claimed'";

/// Sets the slot's final state. The version check makes sure that only one replica can do this.
macro_rules! complete {
    ($conditions:literal) => {
        concat!(
            "update slot_claims\n",
            "   set state = $2::text,\n",
            "       ended = ended || $2::text\n",
            " where slot = $1::text",
            $conditions
        )
    };
}

pub const COMPLETE: &str = complete!("\n   and version = $3::bigint\n   and state = 'sending'");
pub const COMPLETE_WITHOUT_KEY: &str = complete!("\n   and version = $3::bigint\n   and state = 'claimed'");
pub const COMPLETE_ANY: &str = complete!("");

pub const RELEASE: &str = "\
update slot_claims
   set state = 'due',
       picked_by = null,
       owner = null,
       heartbeat_at = null
 where slot = $1::text
   and version = $2::bigint
   and state in ('claimed', 'sending')";
