// Past outages: a bar for each host or service that had one. Each bar opens to show its rows.

import { h } from "./dom.js";
import { link, matches, searchField } from "./route.js";
import { byName } from "./tiles.js";

const PERIODS = { 1: "Day", 7: "Week", 30: "Month" };
/** The most bars. The search finds the others. */
const BARS_MAX = 60;
/** Each answer reads the whole record. */
const REFRESH_MS = 5000;

/** @type {{ days: string, at: number, picture?: Picture } | undefined} */
let loaded;
let isLoading = false;

/** @type {(route: Route) => string} */
const daysOf = ({ days }) => (days && Object.hasOwn(PERIODS, days) ? days : "1");

/**
 * Fetches the picture that `route` shows, unless it is fresh.
 * @type {(route: Route, onLoad: () => void) => Promise<void>}
 */
export async function loadOutages(route, onLoad) {
  const days = daysOf(route);
  const isFresh = loaded?.days === days && performance.now() < loaded.at + REFRESH_MS;
  if (route.view !== "outages" || isFresh || isLoading || document.hidden) return;
  isLoading = true;
  // Without a connection, the page has a banner.
  const picture = await fetch(`outages/${days}`)
    .then((response) => response.json())
    .catch(() => (loaded?.days === days ? loaded.picture : undefined));
  [loaded, isLoading] = [{ days, at: performance.now(), picture }, false];
  onLoad();
}

/** @type {(pieces: Pick<Piece, "kind" | "begin" | "end">[]) => View} */
function strip(pieces) {
  // Each kind has its own height, so nothing depends on colour.
  const tops = { up: 4, unseen: 0, planned: 2.5, outage: 0 };
  const shapes = Object.entries(tops).map(([kind, top]) => {
    const boxes = pieces
      .filter((piece) => piece.kind === kind)
      .map(({ begin, end }) => `M${begin} ${top}H${end}V${10 - top}H${begin}z`);
    return h("path", { class: kind, d: boxes.join("") });
  });
  const frame = { viewBox: "0 0 1 10", preserveAspectRatio: "none", "aria-hidden": "true" };
  return h("svg", frame, shapes);
}

/** @type {(row: Piece) => View} */
const rowView = ({ who, from, until, length, why }) =>
  h("li", {}, h("small", {}, `${from} – ${until}`), h("b", {}, length), `${who}: ${why}`);

/** @type {(title: string, sums: string, rows: Piece[], picture: Picture) => View} */
function barView(title, sums, rows, picture) {
  const unseen = picture.rows.filter((row) => row.kind === "unseen");
  const unlisted = picture.complete_from
    ? [{ kind: "unseen", begin: 0, end: picture.complete_from }]
    : [];
  const bar = strip([{ kind: "up", begin: 0, end: 1 }, ...unlisted, ...unseen, ...rows]);
  return h(
    "details",
    { id: `outages-${title}` },
    h("summary", {}, h("b", {}, title), h("small", {}, sums), bar),
    h("ol", {}, rows.toReversed().map(rowView)),
  );
}

/** @type {(picture: Picture, route: Route) => Child[]} */
function pictureView(picture, route) {
  const notes = picture.notes.map((note) => h("p", {}, note));
  if (!picture.axis.length) return notes;
  const found = picture.bars
    .filter((bar) => matches(route, [bar.who]))
    .sort((a, b) => b.unplanned_s - a.unplanned_s || byName(a.who, b.who));
  const bars = found.slice(0, BARS_MAX).map(({ who, sums }) => {
    const rows = picture.rows.filter((row) => row.bars.includes(who));
    return barView(who, sums, rows, picture);
  });
  const unseen = picture.rows.filter((row) => row.kind === "unseen");
  const names = { up: "up", outage: "outage", planned: "planned", unseen: "not seen" };
  const legend = Object.entries(names).map(([kind, name]) =>
    h("small", {}, strip([{ kind, begin: 0, end: 1 }]), name),
  );
  return [
    h("div", { class: "key" }, legend),
    h(
      "div",
      { class: "x" },
      picture.axis.map((time) => h("small", {}, time)),
    ),
    ...bars,
    found.length > BARS_MAX && h("p", {}, `and ${found.length - BARS_MAX} more`),
    !found.length && h("p", {}, route.q ? "No outage matches." : "No outage was seen."),
    unseen.length > 0 && barView("Not seen by this host", "", unseen, picture),
    ...notes,
  ];
}

/** @type {(route: Route) => View} */
export function outagesView(route) {
  const periods = Object.entries(PERIODS).map(([days, name]) =>
    h("a", { href: link({ ...route, days }), "aria-current": days === daysOf(route) }, name),
  );
  const picture = loaded?.days === daysOf(route) && loaded.picture;
  return h(
    "section",
    { id: "outages" },
    h(
      "div",
      { class: "tools" },
      searchField(route, "host, service"),
      h("nav", { "aria-label": "Period" }, periods),
    ),
    h("div", { class: "card" }, picture ? pictureView(picture, route) : h("p", {}, "Loading")),
  );
}
