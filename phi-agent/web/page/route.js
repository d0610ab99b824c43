// The fragment of the address says what a tab shows. So each view has a link.

import { h } from "./dom.js";

/** @type {() => Route} */
export const current = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

/** @type {(route: Route) => string} */
export const link = (route) => `#${new URLSearchParams(route)}`;

/**
 * Returns a handler that copies the value of a form field to the address.
 * @type {(name: keyof Route) => (event: Event) => void}
 */
export const bind = (name) => (event) => {
  const { value } = /** @type {HTMLInputElement} */ (event.target);
  history.replaceState(null, "", link({ ...current(), [name]: value }));
  dispatchEvent(new Event("hashchange"));
};

/** @type {(route: Route, placeholder: string) => View} */
export const searchField = (route, placeholder) =>
  h(
    "label",
    { class: "search" },
    "Search",
    h("input", { type: "search", placeholder, value: route.q ?? "", oninput: bind("q") }),
  );

/** @type {(route: Route, texts: string[]) => boolean} */
export function matches({ q }, texts) {
  if (!q) return true;
  const text = texts.join(" ").toLowerCase();
  const words = text.split(/[\s,;()]+/);
  // A label must match as a whole, so that `rack=r1` does not find `rack=r10`.
  return q
    .toLowerCase()
    .split(" ")
    .every((word) =>
      /^[^,;()]+=[^,;()]+$/.test(word) ? words.includes(word) : text.includes(word),
    );
}
