// @ts-check
// Updates a part of the page in place, so that focus, selection, scroll positions and open details survive.
import { showTimes } from "./time.js";

/**
 * Parses HTML that the console's server rendered. Nothing else may be passed.
 * @param {string} html
 */
export function parse(html) {
  const template = document.createElement("template");
  template.innerHTML = html;
  showTimes(template.content);
  return template.content;
}

/**
 * Makes the children of target equal to those of source, which it consumes.
 * @param {Element} target
 * @param {ParentNode} source
 */
export function morph(target, source) {
  const focused = document.activeElement;
  morphChildren(target, source);
  // Moving an element blurs it.
  if (focused !== document.activeElement && (focused instanceof HTMLElement || focused instanceof SVGElement)) {
    focused.focus({ preventScroll: true });
  }
}

/**
 * Nodes with the same key are paired in order.
 * @param {Node} node
 */
function keyOf(node) {
  if (!(node instanceof Element)) return node.nodeName;
  const attribute = (/** @type {string} */ name) => node.getAttribute(name) ?? "";
  return [node.nodeName, attribute("id") || node.classList[0], attribute("name"), attribute("data-stream")].join(" ");
}

/**
 * @param {Element} target
 * @param {ParentNode} source
 */
function morphChildren(target, source) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const node of [...target.childNodes].reverse()) {
    const key = keyOf(node);
    const nodes = unused.get(key) ?? [];
    nodes.push(node);
    unused.set(key, nodes);
  }
  const wanted = [...source.childNodes].map((node) => {
    const old = unused.get(keyOf(node))?.pop();
    if (old) morphNode(old, node);
    return old ?? node;
  });
  for (const nodes of unused.values()) nodes.forEach((node) => node.remove());
  let next = target.firstChild;
  for (const node of wanted) {
    if (node === next) next = node.nextSibling;
    else target.insertBefore(node, next);
  }
}

/**
 * @param {ChildNode} old
 * @param {ChildNode} fresh
 */
function morphNode(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (!(old instanceof Element && fresh instanceof Element)) {
    const selection = getSelection();
    if (!selection || selection.isCollapsed || !selection.containsNode(old, true)) old.nodeValue = fresh.nodeValue;
    return;
  }
  // A stream, and a region that has loaded, know more than the placeholder that the server sends for them.
  if (old.hasAttribute("data-stream")) return;
  if (fresh.hasAttribute("aria-busy") && old.getAttribute("data-src") === fresh.getAttribute("data-src")) return;
  for (const name of old.getAttributeNames()) {
    if (name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (name !== "open" && old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  morphChildren(old, fresh);
}
