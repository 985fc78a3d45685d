// Compiles the WebAssembly program. The page loads this file with `async`, so this happens while the HTML is parsed.
import load from "/pkg/aegis.js";

await load({ module_or_path: "/pkg/aegis.wasm" });
