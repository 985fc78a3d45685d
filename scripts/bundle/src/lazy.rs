//! Removes Leptos's code for lazy hydration, which this page never uses. The linker keeps that code, because each
//! view's function table refers to it. This module replaces the body of each such function with a trap, and walrus then
//! drops the helpers that have become unused.
//!
//! Do not select those helpers by name. The compiler merges identical functions and keeps any one of their names, so
//! normal hydration may call a helper whose name looks lazy.

use walrus::ir::{InstrLocId, Unreachable};
use walrus::{FunctionKind, Module};

/// A part of the mangled name of functions for lazy hydration: `into_any::hydrate_async`.
const LAZY: &str = "8into_any13hydrate_async";

/// Replaces the bodies of the functions for lazy hydration with a trap, and returns how many there were. The functions
/// are found by name, so the module must still contain its name section.
pub fn remove(module: &mut Module) -> usize {
    let is_lazy = |name: &Option<String>| name.as_deref().is_some_and(|name| name.contains(LAZY));
    let mut left_out = 0;
    for function in module.funcs.iter_mut().filter(|function| is_lazy(&function.name)) {
        if let FunctionKind::Local(local) = &mut function.kind {
            let body = local.entry_block();
            local.block_mut(body).instrs = vec![(Unreachable {}.into(), InstrLocId::default())];
            left_out += 1;
        }
    }
    walrus::passes::gc::run(module);
    left_out
}

#[cfg(test)]
mod tests {
    use walrus::FunctionBuilder;

    use super::*;

    #[test]
    fn only_functions_for_lazy_hydration_are_emptied() {
        let mut module = Module::default();
        for name in ["_ZN8into_any7hydrate", "_ZN4drop8into_any..hydrate_async", "_ZN8into_any13hydrate_async"] {
            let mut builder = FunctionBuilder::new(&mut module.types, &[], &[]);
            builder.name(name.to_owned()).func_body().i32_const(1).drop();
            let id = builder.finish(Vec::new(), &mut module.funcs);
            module.exports.add(name, id);
        }
        assert_eq!(remove(&mut module), 1);
        let mut sizes: Vec<_> = module.funcs.iter_local().map(|(_, local)| local.size()).collect();
        sizes.sort_unstable_by(|a, b| b.cmp(a));
        assert_eq!(sizes, [2, 2, 1]);
    }
}
