// Fetches and compiles the WebAssembly program. The page loads this file with `async`, so this happens while the HTML is
// parsed. With a preload tag, WebKit would fetch the program twice.
//
// There must be no top-level `await` here: WebKit would not make `hydrate.js` wait for it.
export const loaded = Promise.all([import("./pkg/aegis.js"), fetch("/pkg/aegis.wasm")]).then(async ([program, wasm]) => {
  await program.default({ module_or_path: wasm });
  return program;
});
