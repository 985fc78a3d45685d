// Keeps `data-page` and `data-old-browser` on the root element up to date. `status.css` shows the matching notice.
// This file runs before the first paint, and uses only syntax that old browsers know.
(function () {
  var PATIENCE_MS = 500;
  var LEAVING_MS = 10000;
  var isLeaving = false;
  var root = document.documentElement;

  function isSupported() {
    if (!window.WebAssembly || !("popover" in root) || !CSS.supports("selector(:has(a))")) return false;
    var sheet = new CSSStyleSheet();
    sheet.replaceSync("a { b { color: red } }");
    return sheet.cssRules[0].cssText.indexOf("red") >= 0;
  }

  /** @param {"slow" | "ready" | "failed"} state */
  function whileLoading(state) {
    if (root.dataset.page === "loading" || root.dataset.page === "slow") root.dataset.page = state;
  }

  // Some browsers abort a page's requests as soon as the learner follows a link, and that is no failure.
  function fail() {
    setTimeout(function () { whileLoading("failed"); }, isLeaving ? LEAVING_MS : 0);
  }

  function crash() {
    root.dataset.page = "crashed";
  }

  /**
   * A panic ends in a trap, after which the program's state cannot be trusted.
   * @param {unknown} error
   */
  function crashIfTrap(error) {
    if (window.WebAssembly && error instanceof WebAssembly.RuntimeError) crash();
  }

  if (!isSupported()) root.dataset.oldBrowser = "";
  setTimeout(function () { whileLoading("slow"); }, PATIENCE_MS);
  addEventListener("aegis:ready", function () { whileLoading("ready"); });
  addEventListener("aegis:failed", fail);
  addEventListener("beforeunload", function () { isLeaving = true; });
  addEventListener("aegis:crashed", crash);
  addEventListener("unhandledrejection", function (event) { crashIfTrap(event.reason); });
  // The error of a script that cannot be fetched does not bubble.
  addEventListener("error", function (event) {
    if (event.target instanceof HTMLScriptElement && event.target.hasAttribute("data-program")) fail();
    crashIfTrap(event.error);
  }, true);
  addEventListener("click", function (event) {
    if (!(event.target instanceof Element)) return;
    if (event.target.closest(".page-reload")) location.reload();
    // A click that comes too early must not pass without a word.
    if (event.target.closest("[data-root] button")) whileLoading("slow");
  });
})();
