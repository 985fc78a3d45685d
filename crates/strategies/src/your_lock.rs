//! The lease machine with a learner's scripts. It only names each script, and the replica puts in the text.

use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::your_lock::{INFO, Script};

use crate::contract::{CommandLanguage, Op, Param, Reply, Session, WireCommand};
use crate::lease::{AcquireReply, LeaseMachine, LeaseRequest, LeaseStrategy};
use crate::redis_keys::read_acquire_reply;

pub type YourLock = LeaseMachine<ScriptCalls>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ScriptCalls;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ScriptCall {
    script: Script,
    params: Vec<Param>,
}

/// The script gets the key, the token and the `numbers`.
fn script_call(script: Script, request: &LeaseRequest, numbers: &[u64]) -> ScriptCall {
    let mut params = vec![Param::Key(request.lock.clone()), Param::Text(request.token.0.clone())];
    params.extend(numbers.iter().map(|number| Param::Int(number.cast_signed())));
    ScriptCall { script, params }
}

impl Op for ScriptCall {
    type Store = ();

    fn wire(&self) -> WireCommand {
        WireCommand {
            name: self.script.command(),
            language: CommandLanguage::Lua,
            text: self.script.placeholder(),
            params: self.params.clone(),
        }
    }

    /// Only Redis knows what a learner's script does, so there is no model of it.
    fn apply(&self, (): &mut (), _: At) -> Reply {
        Reply::Unknown
    }
}

impl LeaseStrategy for ScriptCalls {
    type Op = ScriptCall;

    const INFO: &'static StrategyInfo = &INFO;
    const STORES: &'static [(Endpoint, Session)] = &[(Endpoint::Redis(1), Session("lock"))];

    fn new(_: &Setup, _: Option<&'static str>, _: &str) -> Self {
        ScriptCalls
    }

    fn texts(&self) -> Vec<&'static str> {
        Vec::new()
    }

    fn acquire(&self, request: &LeaseRequest, lease_ms: u64, _: Endpoint) -> ScriptCall {
        script_call(Script::Acquire, request, &[lease_ms])
    }

    fn renew(&self, request: &LeaseRequest, lease_ms: u64, now: At, _: Endpoint) -> ScriptCall {
        script_call(Script::Renew, request, &[lease_ms, now.0])
    }

    fn release(&self, request: &LeaseRequest, _: Endpoint) -> ScriptCall {
        script_call(Script::Release, request, &[])
    }

    /// No night keeps the lock for a minimum time.
    fn release_after(&self, request: &LeaseRequest, _: u64, store: Endpoint) -> ScriptCall {
        self.release(request, store)
    }

    fn read_acquire_reply(&self, reply: &Reply) -> AcquireReply {
        read_acquire_reply(reply)
    }
}
