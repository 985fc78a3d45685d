//! The models of the stores answer as the real ones do.

mod claims_and_store;
mod model_and_redis;
mod model_and_store;
