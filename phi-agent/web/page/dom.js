// Updates elements in place, so that focus and selected text survive. Text is never parsed as HTML.

const SVG = new Set(["svg", "path"]);
const HIDDEN = /(?!\n)[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

/** @type {WeakMap<Node, View | string>} */
const shown = new WeakMap();

/**
 * Describes an element. An `id` keeps it the same element when its siblings change.
 * @type {(tag: string, props?: Props, ...children: (Child | Child[])[]) => View}
 */
export const h = (tag, props = {}, ...children) => ({
  tag,
  props,
  children: children.flat().flatMap((child) => child || []),
});

/** @type {(tone: Tone) => View} */
export const symbol = (tone) => h("span", { class: `symbol ${tone}`, "aria-hidden": "true" });

/**
 * Escapes characters that could make a label look like another one.
 * @type {(text: string) => string}
 */
const visible = (text) =>
  text.replace(HIDDEN, (c) => `\\u${c.codePointAt(0)?.toString(16).padStart(4, "0")}`);

/** @type {(view: View | string | undefined) => string} */
const keyOf = (view) =>
  typeof view === "object" ? `${view.tag}#${view.props.id ?? ""}` : typeof view;

/** @type {(view: View | string) => ChildNode} */
function create(view) {
  if (typeof view === "string") return document.createTextNode("");
  if (SVG.has(view.tag)) return document.createElementNS("http://www.w3.org/2000/svg", view.tag);
  return document.createElement(view.tag);
}

/** @type {(node: Node, view: View | string) => void} */
function update(node, view) {
  const old = shown.get(node);
  if (old === view) return;
  shown.set(node, view);
  if (typeof view === "string") {
    node.nodeValue = visible(view);
  } else if (node instanceof Element) {
    patch(node, view.children);
    const before = typeof old === "object" ? old.props : {};
    for (const name in { ...before, ...view.props }) {
      const value = view.props[name];
      if (name.startsWith("on") || name === "value") {
        if (Reflect.get(node, name) !== value) Reflect.set(node, name, value);
      } else if (value === undefined || value === false) node.removeAttribute(name);
      else if (value !== before[name]) node.setAttribute(name, String(value));
    }
  }
}

/** @type {(parent: Element, views: (View | string)[]) => void} */
export function patch(parent, views) {
  const spare = Map.groupBy(parent.childNodes, (node) => keyOf(shown.get(node)));
  const nodes = views.map((view) => spare.get(keyOf(view))?.shift() ?? create(view));
  for (const rest of spare.values()) rest.forEach((node) => node.remove());
  let next = parent.firstChild;
  nodes.forEach((node, index) => {
    update(node, views[index]);
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  });
}
