// Events with their reasons, the newest first.

import { h, symbol } from "./dom.js";
import { link, matches, searchField } from "./route.js";

/** The number of events next to the tiles. */
const LATEST = 6;

/** @type {(entries: Entry[]) => View} */
export function entryList(entries) {
  const items = entries.map(({ time, id, name, tone, text }) =>
    h(
      "li",
      {},
      h("small", {}, time),
      h("span", {}, symbol(tone), h("a", { href: link({ member: id }) }, name)),
      h("span", {}, text),
    ),
  );
  return items.length ? h("ol", { class: "events" }, items) : h("p", {}, "No events.");
}

/** @type {(state: State) => View} */
export const latestView = ({ timeline }) =>
  h(
    "section",
    { id: "latest", class: "card" },
    h("h2", {}, "Latest events"),
    entryList(timeline.entries.slice(0, LATEST)),
  );

/** @type {(state: State, route: Route) => View} */
export const timelineView = ({ timeline }, route) =>
  h(
    "section",
    { id: "timeline" },
    h("div", { class: "tools" }, searchField(route, "name, reason")),
    h(
      "div",
      { class: "card" },
      h("h2", {}, `Events since ${timeline.since}`),
      entryList(timeline.entries.filter((it) => matches(route, [it.name, it.text]))),
    ),
  );
