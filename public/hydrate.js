// Hydrates the page's islands, once the HTML is parsed and the WebAssembly program is ready. `status.js` and
// `translation.js` listen for the events.
import { loaded } from "./load.js";

// Leptos names an island's function NAME_HASH. The hash can differ if two versions of Rust have compiled the server and
// the wasm, so only the name counts.
function findIsland(program, component) {
  const prefix = component.replace(/\d+$/, "");
  return program[Object.keys(program).find((name) => name.startsWith(prefix))];
}

loaded.then(
  (program) => {
    dispatchEvent(new Event("aegis:hydrating"));
    try {
      program.hydrate();
      for (const island of document.querySelectorAll("leptos-island")) {
        findIsland(program, island.dataset.component)(island);
        island.parentElement.dataset.hydrated = "";
      }
      dispatchEvent(new Event("aegis:ready"));
    } catch (error) {
      console.error(error);
      dispatchEvent(new Event("aegis:crashed"));
    }
  },
  (error) => {
    console.error(error);
    dispatchEvent(new Event("aegis:failed"));
  },
);
