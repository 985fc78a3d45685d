// Lets a browser translate the page without freezing it.
//
// A translator replaces text nodes with nodes of its own, and Leptos would go on updating the old ones, which nobody
// sees. So this file remembers each such replacement, and takes it back as soon as Leptos touches a node that was
// replaced. The translator then finds new text, and translates that. It relies on no translator's markup: Leptos removes
// its nodes only with `remove()`, so any other removal is a replacement.
(function () {
  /** Code, the editor, the names of replicas, and what the stores hold or answer. */
  const VERBATIM = `code, pre, kbd, samp, textarea, .verbatim, .mono, .editor, .brand, .st-badge, .st-note, .st-pill,
    .st-row, .seq-fields, .seq-call, .contract dt, .rk table,
    .log tbody, .xo > p, .commands td.b, .way-replica .handler, .order-key, .order li`;

  /** @typedef {MutationRecord[]} Replacement What was done to the children of one element in one go. */

  /** @type {WeakMap<Node, Replacement>} The nodes that a replacement has taken out of the page. */
  const replaced = new WeakMap();
  /** @type {WeakSet<Node>} */
  const removedByPage = new WeakSet();
  /** @type {Node[] | null} The nodes that were replaced before hydration, which needs the page as the server wrote it. */
  let early = document.documentElement.dataset.page === "ready" ? null : [];

  const page = new MutationObserver(follow);
  const outside = new MutationObserver((records) => records.forEach((record) => restore(record.target.getRootNode())));

  /** @param {Node} node */
  function markVerbatim(node) {
    if (!(node instanceof Element)) return;
    // Leptos may reuse an element for other content.
    for (const element of [node, ...node.querySelectorAll(`${VERBATIM}, [translate]`)]) {
      if (!element.matches(VERBATIM)) element.removeAttribute("translate");
      else if (!element.hasAttribute("translate")) element.setAttribute("translate", "no");
    }
  }

  /** @param {MutationRecord[]} records */
  function follow(records) {
    /** @type {Map<Node, Replacement>} */
    const changes = new Map();
    for (const record of records) {
      const replacement = changes.get(record.target) || [];
      changes.set(record.target, replacement);
      replacement.push(record);
      for (const node of record.addedNodes) {
        if (!node.isConnected) continue;
        // "Show original" puts the old nodes back.
        forget(node);
        removedByPage.delete(node);
      }
      // Translators leave pictures alone, and some of those are redrawn at frame rate.
      if (record.target instanceof SVGElement) continue;
      for (const node of record.removedNodes) {
        if (!node.isConnected && !removedByPage.has(node)) remember(node, replacement);
      }
    }
    for (const target of changes.keys()) {
      // An element that has changed covers its children.
      if (target.isConnected && !changes.has(/** @type {Node} */ (target.parentNode))) markVerbatim(target);
    }
  }

  /**
   * @param {Node} node
   * @param {Replacement} replacement
   */
  function remember(node, replacement) {
    replaced.set(node, replacement);
    if (early) early.push(node);
    outside.observe(node, { characterData: true, attributes: true, childList: true, subtree: true });
    // Leptos asks for the parent before it inserts something beside a node.
    for (const name of /** @type {const} */ (["parentNode", "parentElement"])) {
      Object.defineProperty(node, name, {
        configurable: true,
        get() {
          restore(node);
          return node[name];
        },
      });
    }
  }

  /** @param {Node} node */
  function forget(node) {
    if (!replaced.delete(node)) return;
    Reflect.deleteProperty(node, "parentNode");
    Reflect.deleteProperty(node, "parentElement");
  }

  /**
   * Takes back the replacement that has taken this node out of the page, if there is one.
   * @param {Node} node
   */
  function restore(node) {
    if (!replaced.has(node)) return;
    follow(page.takeRecords());
    for (const record of (replaced.get(node) || []).splice(0).reverse()) undo(record);
    forget(node);
  }

  /** @param {MutationRecord} record */
  function undo({ target, addedNodes, removedNodes, previousSibling, nextSibling }) {
    // A translation may have been replaced in turn, and so may its neighbours.
    for (const node of [...addedNodes, previousSibling, nextSibling]) {
      if (node) restore(node);
    }
    const children = /** @type {Node[]} */ ([...target.childNodes]);
    const added = [...addedNodes].filter((node) => children.includes(node));
    let place = nextSibling && children.includes(nextSibling) ? nextSibling : null;
    if (added.length > 0) place = added[0];
    else if (!place && previousSibling && children.includes(previousSibling)) place = previousSibling.nextSibling;
    const marker = target.insertBefore(new Comment(), place);
    added.forEach((node) => target.removeChild(node));
    removedNodes.forEach(forget);
    marker.replaceWith(...[...removedNodes].filter((node) => !removedByPage.has(node)));
    page.takeRecords();
  }

  for (const { prototype } of [Element, CharacterData]) {
    const remove = prototype.remove;
    prototype.remove = function () {
      restore(this);
      removedByPage.add(this);
      remove.call(this);
    };
  }
  page.observe(document.documentElement, { childList: true, subtree: true, attributeFilter: ["class"] });
  addEventListener("aegis:hydrating", () => {
    follow(page.takeRecords());
    const nodes = early || [];
    early = null;
    nodes.reverse().forEach(restore);
  });
})();
