// Sets the theme before the first paint, from: ?theme= in the address, else the saved choice, else the system's theme.
// Without a saved choice, the page follows changes of the system theme.
(function (root, asked) {
  var kept = null;
  try { kept = localStorage.getItem("theme"); } catch (e) { /* storage may be disabled */ }
  var dark = matchMedia("(prefers-color-scheme: dark)");
  function follow() { root.dataset.theme = dark.matches ? "dark" : "light"; }
  root.dataset.theme = asked || kept || follow() || root.dataset.theme;
  dark.addEventListener("change", function () {
    try { kept = localStorage.getItem("theme"); } catch (e) { /* storage may be disabled */ }
    if (!asked && !kept) follow();
  });
})(document.documentElement, new URLSearchParams(location.search).get("theme"));
