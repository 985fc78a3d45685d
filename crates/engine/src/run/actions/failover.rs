//! `failover`: replaces a Redis node or Postgres with its standby. Data that was not replicated is lost.

use domain::ids::Endpoint;

use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{postgres_pair, redis_pair};

pub(super) async fn run(env: &Environment, node: Endpoint) -> Result<(), ActionError> {
    match node {
        Endpoint::Redis(node) => redis_pair::fail_over(env, node).await,
        Endpoint::Postgres => postgres_pair::fail_over(env).await,
        other => Err(ActionError::BadValue(format!("{other} cannot fail over; choose postgres or a Redis node"))),
    }
}
