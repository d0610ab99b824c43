// Events with their reasons, the newest first.

import { h, symbol } from "./dom.js";
import { link, matches, searchField } from "./route.js";
import { toneOf } from "./tiles.js";

/** The number of events next to the tiles. */
const LATEST = 6;

/** @type {(entries: Entry[]) => View} */
export function entryList(entries) {
  const items = entries.map(({ time, id, name, tone, text }) =>
    h(
      "li",
      {},
      h("small", {}, time),
      h(
        "span",
        {},
        symbol(tone),
        h("a", { href: link(id ? { member: id } : { view: "links" }) }, name),
      ),
      h("span", {}, text),
    ),
  );
  return items.length ? h("ol", { class: "events" }, items) : h("p", {}, "No events.");
}

/**
 * Folds repeats. The last bad news of members that are still in trouble stays in the list.
 * @type {(state: State) => Entry[]}
 */
function latest({ timeline, tiles }) {
  // Repeats differ in their accusers and their times.
  const repeats = Map.groupBy(timeline.entries, (it) => it.name + it.text.split(/[(\d]/)[0]);
  const all = [...repeats.values()].map(([newest, ...older]) =>
    older.length
      ? { ...newest, text: `${newest.text} (the latest of ${older.length + 1} such events)` }
      : newest,
  );
  const alarming = tiles.filter((it) => ["bad", "doubt"].includes(toneOf(it)));
  const troubled = new Set(alarming.map((it) => it.id));
  /** @type {(alarm: Entry, place: number) => boolean} */
  const stands = (alarm, place) =>
    !all.slice(0, place).some((newer) => newer.name === alarm.name && newer.tone === "good");
  const urgent = all
    .filter((it, place) => it.tone === "bad" && troubled.has(it.id) && stands(it, place))
    .slice(0, LATEST / 2);
  const shown = new Set([...new Set([...urgent, ...all])].slice(0, LATEST));
  return all.filter((it) => shown.has(it));
}

/** @type {(state: State) => View} */
export const latestView = (state) =>
  h(
    "section",
    { id: "latest", class: "card" },
    h("h2", {}, "Latest events"),
    entryList(latest(state)),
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
