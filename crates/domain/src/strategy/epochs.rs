//! Epochs (fencing tokens) for strategies whose store cannot generate them.
//!
//! The replica "mints" an epoch from a Postgres sequence. After the grant, it "publishes" the epoch in the table
//! `lock_epochs`. Replicas may publish in a different order than they minted. A replica that finds a higher epoch
//! already published has been "overtaken".
//!
//! `LeaseMachine` and `pg-row-lock` mint before they request the lock. Recipes mint after the grant, and then confirm
//! that they still hold the lock.
//!
//! A delayed `publish` may arrive long after the release. `LeaseMachine` therefore publishes by compare-and-set,
//! against the epoch that it read when minting. The other strategies only require the new epoch to be higher.

/// Takes the next epoch from the sequence.
pub const MINT: &str = "select nextval('lock_epochs_minted')";

/// Takes the next epoch from the sequence, and reads the lock's published epoch.
pub const MINT_AND_READ: &str = "\
select nextval('lock_epochs_minted'),
       (select epoch from lock_epochs where name = $1::text) as seen";

/// Stores a lock's new epoch, unless the stored one is as high or higher. Creates the row if it is missing.
pub const PUBLISH: &str = "\
insert into lock_epochs as published (name, epoch)
values ($1::text, $2::bigint)
on conflict (name) do update
   set epoch = excluded.epoch
 where published.epoch < excluded.epoch";

/// Publishes an epoch by compare-and-set: only if the published epoch has not changed since [`MINT_AND_READ`] read it.
pub const PUBLISH_IF_UNCHANGED: &str = "\
insert into lock_epochs as published (name, epoch)
values ($1::text, $2::bigint)
on conflict (name) do update
   set epoch = excluded.epoch
 where published.epoch = $3::bigint
   and published.epoch < excluded.epoch";
