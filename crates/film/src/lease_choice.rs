//! The numbers of "Choose the lease" in step 5, which both its runs and its page need.

/// The leases on offer. None of them ties with the slow job, or with the limit for the takeover.
pub const LEASE_MINUTES: [u64; 8] = [2, 5, 8, 12, 14, 16, 20, 30];
pub const TAKEOVER_MINUTES: u64 = 10;
