// Puts the page together, after each message and each change of the address.

import { answerView, headline, prose } from "./answer.js";
import { demoView, withoutAgent } from "./demo.js";
import { h, patch } from "./dom.js";
import { linksView } from "./links.js";
import { briefMemberView, memberView } from "./member.js";
import { loadOutages, outagesView } from "./outages.js";
import { current, link } from "./route.js";
import { servicesView } from "./services.js";
import { subscribe } from "./stream.js";
import { tilesView } from "./tiles.js";
import { latestView, timelineView } from "./timeline.js";

const LOST =
  "The command that serves this page does not answer. If you started it again, open its new address.";
const DETAIL_WITHIN_MS = 5000;
/** How long a change waits for the member's new details. "Loading" would flash otherwise. */
const DETAIL_WAIT_MS = 150;

/** @type {State | undefined} */
let state;
/**
 * The details of the member in view, its tile when they were requested, and whether a later request
 * has failed.
 * @type {{ detail: Detail | null, tile: Tile, hasFailed: boolean } | undefined}
 */
let loaded;
/** @type {Process[] | undefined} */
let demo;
let isLost = false;
/** @type {string | null} */
let outage = null;
let isLoading = false;
let route = current();

/** @type {() => Tile | undefined} */
const chosen = () =>
  state?.tiles.find(({ id, name }) => route.member === id || route.member === name);

const isGone = () => isLost || !!outage;

/** @type {() => { title: string, text?: string } | undefined} */
function whyOld() {
  if (isLost) return { title: "NO CONNECTION", text: LOST };
  if (outage) return { title: "NO AGENT", text: demo ? withoutAgent(demo) : outage };
  if (state?.answer.cut_off) return { title: "CUT OFF" };
  if (state?.answer.is_catching_up) return { title: "CATCHING UP" };
}

/**
 * Returns the details of a member, unless the stream has newer data than they have.
 * @type {(tile: Tile) => Detail | null}
 */
function detailOf(tile) {
  if (!loaded || JSON.stringify(loaded.tile) !== JSON.stringify(tile)) return null;
  // Without a server, the banner marks all data as old.
  return loaded.hasFailed && !isLost ? null : loaded.detail;
}

/** @type {(state: State) => Child} */
function content(state) {
  if (route.view === "timeline") return timelineView(state, route);
  if (route.view === "services") return servicesView(state, route);
  if (route.view === "links") return linksView(state, route);
  if (route.view === "outages") return outagesView(route, render);
  const tile = chosen();
  if (tile) {
    const detail = detailOf(tile);
    return detail ? memberView(state, tile, detail, isGone()) : briefMemberView(tile, isGone());
  }
  // The name may belong to several members, or to none.
  const search = route.member ? { q: route.member, ...route } : route;
  return h("div", { id: "overview" }, tilesView(state, search), latestView(state));
}

/** @type {(name: string, to: Route) => View} */
const tab = (name, to) =>
  h(
    "a",
    { href: link(to), "aria-current": !route.member && route.view === to.view && "page" },
    name,
  );

/** The matrix explains the findings, so they stay above it. */
const isBrief = () => route.view !== "links" && !!(route.view ?? route.member);

function render() {
  const old = whyOld();
  document.title = `${old?.title ?? (state ? headline(state.answer) : "Connecting")} · phi`;
  if (document.hidden) return;
  const focused = document.activeElement;
  patch(document.body, [
    h(
      "header",
      {},
      h("b", {}, "φ phi"),
      h(
        "nav",
        {},
        tab("Members", {}),
        tab("Services", { view: "services" }),
        tab("Links", { view: "links" }),
        tab("Timeline", { view: "timeline" }),
        tab("Outages", { view: "outages" }),
      ),
      h(
        "small",
        {},
        state ? `cluster ${state.answer.cluster} · ${old ? "old data" : "live"}` : "connecting",
      ),
    ),
    h(
      "main",
      { tabindex: -1 },
      // The buttons come first, so that they do not move when the answer grows.
      demo && demoView(demo),
      old &&
        h(
          "div",
          { id: "old" },
          state
            ? h("b", { role: "alert" }, `${old.title}: all data on this page is old.`)
            : h("h1", {}, h("span", { role: "alert" }, old.title)),
          old.text && h("p", {}, prose(old.text)),
        ),
      state && [
        answerView(state, isGone(), isBrief()),
        h("div", { id: "data", class: old && "old" }, content(state)),
      ],
    ),
  ]);
  // A tile loses the focus when it moves.
  if (focused?.id && focused !== document.activeElement) {
    document.getElementById(focused.id)?.focus({ preventScroll: true });
  }
}

async function loadDetail() {
  const [tile, asOf] = [chosen(), state];
  if (!tile || isLoading || isLost || document.hidden) return;
  isLoading = true;
  try {
    const signal = AbortSignal.timeout(DETAIL_WITHIN_MS);
    const detail = await (await fetch(`members/${tile.id}`, { signal })).json();
    loaded = { detail, tile, hasFailed: false };
  } catch {
    // Only the stream says whether the server is lost.
    if (loaded) loaded.hasFailed = true;
  }
  isLoading = false;
  render();
  if (asOf !== state || tile !== chosen()) loadDetail();
}

function refresh() {
  loadDetail();
  loadOutages(route, refresh);
  render();
}

/**
 * Goes to the top of a new view, or back to the link by which the reader has left this one.
 * @type {(place: { scrolled: number, id: string, top: number } | null) => void}
 */
function goToPlace(place) {
  const followed = place?.id ? document.getElementById(place.id) : null;
  (followed ?? document.querySelector("main"))?.focus({ preventScroll: true });
  scrollTo(0, place?.scrolled ?? 0);
  // What is above the link may have another height now.
  if (place && followed) scrollBy(0, followed.getBoundingClientRect().top - place.top);
}

// The browser would scroll before the view is there. So each history entry keeps its own place.
history.scrollRestoration = "manual";
addEventListener("click", ({ target }) => {
  const followed = target instanceof Element && target.closest("a");
  if (!followed) return;
  const { top } = followed.getBoundingClientRect();
  history.replaceState({ scrolled: scrollY, id: followed.id, top }, "");
});
addEventListener("hashchange", () => {
  const before = route;
  route = current();
  if (before.member !== route.member) loaded = undefined;
  refresh();
  if (before.member !== route.member || before.view !== route.view) goToPlace(history.state);
});
document.addEventListener("visibilitychange", refresh);
subscribe((news) => {
  ({ state, isLost, outage, demo } = news);
  loadDetail();
  loadOutages(route, refresh);
  if (isLoading) setTimeout(render, DETAIL_WAIT_MS);
  else render();
});
