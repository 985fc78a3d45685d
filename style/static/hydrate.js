// Hydrates the page, once the HTML is parsed and the WebAssembly program is ready.
import "/load.js";
import { hydrate } from "/pkg/aegis.js";

hydrate();
