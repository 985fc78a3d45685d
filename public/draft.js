// Keeps what a learner types into a homework answer while the wasm is not running. The copy is the body of a request that
// saves it, under the same keys as in `app/src/homework/draft.rs`, which sends it. This file runs before the first paint.
(function () {
  var prefix = "draft" + location.pathname + "/";

  function copies() {
    return Object.keys(localStorage).filter(function (key) { return key.startsWith(prefix); });
  }

  function form() {
    return document.forms.namedItem("h-form");
  }

  function showAnswer() {
    delete document.documentElement.dataset.unsent;
  }

  addEventListener("input", function (event) {
    var answer = form();
    if (!answer || !(event.target instanceof Node) || !answer.contains(event.target)) return;
    if (document.documentElement.dataset.page === "ready") return;

    var body = new URLSearchParams({ do: "keep" });
    new FormData(answer).forEach(function (value, name) { body.append(name, String(value)); });
    // This attribute also hides "Draft saved".
    answer.dataset.copy = answer.dataset.copy || prefix + Date.now() + Math.random();
    localStorage.setItem(answer.dataset.copy, body.toString());
  });

  /**
   * Puts a copy into the form, where "Save the draft" can send it. Forgets a copy that the server has.
   * @param {HTMLFormElement} answer
   * @param {string} key
   */
  function restore(answer, key) {
    var isSaved = true;
    var copy = new URLSearchParams(localStorage.getItem(key) || "");
    copy.forEach(function (value, name) {
      var field = answer.elements.namedItem(name);
      if (field instanceof HTMLTextAreaElement || field instanceof HTMLSelectElement) {
        isSaved = isSaved && field.value === value;
        field.value = value;
      } else if (name === "text") {
        isSaved = false;
      }
    });
    if (isSaved) return localStorage.removeItem(key);

    // Without a revision, the server keeps the text that this one replaces.
    answer.querySelector("[name=revision]")?.remove();
    answer.dataset.copy = key;
  }

  addEventListener("aegis:crashed", showAnswer);
  addEventListener("aegis:failed", function () {
    showAnswer();
    var answer = form();
    if (!answer || answer.dataset.copy || !answer.elements.namedItem("revision")) return;

    var newest = copies().sort().pop();
    if (newest) restore(answer, newest);
  });

  // The server's text may be older than a copy, so the answer is hidden until the wasm has sent that.
  if (location.pathname.startsWith("/homework/") && copies().length) document.documentElement.dataset.unsent = "";
})();
