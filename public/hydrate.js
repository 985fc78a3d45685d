// Hydrates the page, once the HTML is parsed and the WebAssembly program is ready. `status.js` and `translation.js`
// listen for the events.
import { loaded } from "./load.js";

loaded.then(
  (program) => {
    dispatchEvent(new Event("aegis:hydrating"));
    try {
      program.hydrate();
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
