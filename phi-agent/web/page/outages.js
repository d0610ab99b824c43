// Past outages: a bar for each whole service, and for each host or instance that had trouble.
// Each bar opens to show its rows.

import { prose } from "./answer.js";
import { h } from "./dom.js";
import { link, searchField } from "./route.js";

const PERIODS = { 1: "Hour", 24: "Day", 168: "Week", 720: "Month" };
/** The kinds of time, in the order of the heights of a run. */
const KINDS = ["up", "unplanned", "planned", "unknown"];
/** Each answer reads the whole record. So the page rests much longer than the agent works. */
const REST_MIN_MS = 5000;
const REST_FACTOR = 20;

/** @type {{ hours: string, picture: Picture } | undefined} */
let shown;
/**
 * Why the agent has refused the last request.
 * @type {string | undefined}
 */
let refusal;
/**
 * The bars that are open, and their rows once they are loaded.
 * @type {Map<string, RowList | undefined>}
 */
const opened = new Map();
let fresh = { query: "", until: 0 };
let isLoading = false;

/** @type {(route: Route) => string} */
const hoursOf = ({ hours }) => (hours && Object.hasOwn(PERIODS, hours) ? hours : "24");

/**
 * Returns nothing if there is no answer. Without a server or an agent, the page has a banner.
 * @type {<T>(query: Record<string, string>) => Promise<T | undefined>}
 */
async function ask(query) {
  const answer = await fetch(`outages?${new URLSearchParams(query)}`)
    .then((response) => response.json())
    .catch(() => null);
  refusal = answer?.refusal;
  return answer && !refusal ? answer : undefined;
}

/** @type {(route: Route) => Promise<boolean>} */
async function loadPicture(route) {
  const query = { hours: hoursOf(route), search: route.q ?? "" };
  if (fresh.query === JSON.stringify(query) && performance.now() < fresh.until) return false;
  const start = performance.now();
  /** @type {Picture | undefined} */
  const picture = await ask(query);
  if (!picture && !refusal) return false;
  if (picture) {
    if (shown?.hours !== query.hours) opened.forEach((_, who) => opened.set(who, undefined));
    shown = { hours: query.hours, picture };
    const names = [...picture.services, ...picture.parts].map((bar) => bar.who);
    for (const who of [...opened.keys()]) {
      if (names.includes(who)) await loadRows(who);
      else opened.delete(who);
    }
  }
  const rest = Math.max(REST_MIN_MS, REST_FACTOR * (performance.now() - start));
  // A slow answer may also come from an agent that was frozen.
  fresh = { query: JSON.stringify(query), until: performance.now() + Math.min(rest, 30_000) };
  return true;
}

/** @type {(who: string) => Promise<void>} */
async function loadRows(who) {
  const hours = shown?.hours;
  /** @type {RowList | undefined} */
  const list = hours ? await ask({ hours, who }) : undefined;
  if (list && opened.has(who) && shown?.hours === hours) opened.set(who, list);
}

/**
 * Fetches the picture that `route` shows, unless it is fresh.
 * @type {(route: Route, onLoad: () => void) => Promise<void>}
 */
export async function loadOutages(route, onLoad) {
  if (route.view !== "outages" || isLoading || document.hidden) return;
  isLoading = true;
  const hasLoaded = await loadPicture(route);
  isLoading = false;
  if (hasLoaded) onLoad();
}

/**
 * Stacks the kinds of time in each step. Each kind is a layer of its own, because a pattern would
 * be stretched with the drawing.
 * @type {(runs: Run[]) => View}
 */
function strip(runs) {
  const boxes = KINDS.map(() => "");
  let left = 0;
  for (const { steps, heights } of runs) {
    let top = 0;
    heights.forEach((height, kind) => {
      if (height > 0) boxes[kind] += `M${left} ${top}h${steps}v${height}h${-steps}z`;
      top += height;
    });
    left += steps;
  }
  const frame = { viewBox: `0 0 ${left} 100`, preserveAspectRatio: "none" };
  const layers = KINDS.map((kind, place) =>
    h("svg", { ...frame, class: kind }, h("path", { d: boxes[place] })),
  );
  return h("span", { class: "strip", "aria-hidden": "true" }, layers);
}

/** @type {(rows: RowWords[]) => View} */
function rowsView(rows) {
  const items = rows.map(({ who, from, until, length, why }) =>
    h("li", {}, h("small", {}, `${from} – ${until}`), h("b", {}, length), `${who}: ${why}`),
  );
  return h("ol", {}, items.toReversed());
}

/** @type {(list: RowList | undefined) => Child[]} */
function listView(list) {
  if (!list) return [h("p", {}, "Loading")];
  if (!list.rows.length) return [h("p", {}, "It has no rows in this period.")];
  return [list.note && h("p", {}, list.note), rowsView(list.rows)];
}

/** @type {(bar: Bar, onLoad: () => void) => View} */
function barView({ who, share, sums, runs }, onLoad) {
  /** @type {(event: Event) => Promise<void>} */
  const ontoggle = async ({ target }) => {
    if (!(target instanceof HTMLDetailsElement)) return;
    if (!target.open) opened.delete(who);
    if (!target.open || opened.has(who)) return;
    opened.set(who, undefined);
    onLoad();
    await loadRows(who);
    onLoad();
  };
  // A line may break only between two sums.
  const times = sums.map((sum) => sum.replaceAll(" ", "\u00a0")).join(" · ");
  const figures = [h("b", {}, who), h("strong", {}, share), h("small", {}, times)];
  return h(
    "details",
    { id: `outages-${who}`, ontoggle },
    // With an id, it gets the focus back when it moves.
    h("summary", { id: `bar-${who}` }, figures, strip(runs)),
    opened.has(who) && listView(opened.get(who)),
  );
}

/** @type {(picture: Picture, route: Route, onLoad: () => void) => Child[]} */
function pictureView({ axis, services, parts, more, unseen, notes }, route, onLoad) {
  const legend = KINDS.map((kind) => {
    const heights = KINDS.map((other) => (other === kind ? 100 : 0));
    return h("small", {}, strip([{ steps: 1, heights }]), kind);
  });
  /** @type {(title: string, bars: Bar[]) => Child[]} */
  const group = (title, bars) => [
    bars.length > 0 && h("h2", { id: `outages-${title}` }, title),
    ...bars.map((bar) => barView(bar, onLoad)),
  ];
  const times = axis.map((time) => h("small", {}, time));
  return [
    h("div", { class: "key" }, legend),
    h("div", { class: "x" }, times),
    ...group("Services", services),
    ...group("Hosts and instances", parts),
    !route.q && !parts.length && h("p", {}, "No host or instance had an outage."),
    route.q && !parts.length && !services.length && h("p", {}, "Nothing matches."),
    more > 0 && h("p", {}, `${more} more with a better figure. The search finds them.`),
    unseen.length > 0 &&
      h(
        "details",
        { id: "unseen" },
        h("summary", {}, h("b", {}, "Not seen by this host")),
        rowsView(unseen),
      ),
    ...notes.map((note) => h("p", {}, note)),
  ];
}

/** @type {(route: Route, onLoad: () => void) => View} */
export function outagesView(route, onLoad) {
  const periods = Object.entries(PERIODS).map(([hours, name]) =>
    h("a", { href: link({ ...route, hours }), "aria-current": hours === hoursOf(route) }, name),
  );
  const picture = shown?.hours === hoursOf(route) && shown.picture;
  return h(
    "section",
    { id: "outages" },
    h(
      "div",
      { class: "tools" },
      searchField(route, "host, service"),
      h("nav", { "aria-label": "Period" }, periods),
    ),
    h(
      "div",
      { class: "card" },
      refusal && h("p", { id: "refusal", role: "alert" }, prose(refusal)),
      picture ? pictureView(picture, route, onLoad) : !refusal && h("p", {}, "Loading"),
    ),
  );
}
