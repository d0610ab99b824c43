// One member: its diagnosis, charts, observers, link and events.

import { facts } from "./answer.js";
import { chart } from "./chart.js";
import { memberAdvice } from "./demo.js";
import { h, symbol } from "./dom.js";
import { labelsOf, toneOf } from "./tiles.js";
import { entryList } from "./timeline.js";

/** @typedef {{ id: string, name: string }} End */

/** @type {(phi: number) => string} */
const level = (phi) => phi.toFixed(phi < 100 ? 2 : 0);

/** @type {(seconds: number) => string} */
export const length = (seconds) =>
  seconds < 1 ? `${Number((seconds * 1e3).toPrecision(2))} ms` : `${seconds.toFixed(1)} s`;

/** @type {(cell: Cell) => string} */
export const faultOf = ({ cut, loss, slow }) =>
  cut ? "cut" : loss ? `${Math.ceil(100 * loss)} % loss` : slow ? "slow" : "";

/** @type {(title: string, ...children: (Child | Child[])[]) => View} */
const card = (title, ...children) =>
  h("section", { class: "card" }, h("h3", {}, title), ...children);

/** @type {(detail: Detail, host: string) => View} */
function observers({ member }, host) {
  const own = member.observed ? [{ ...member, by: host }] : [];
  const heard = [...own, ...(member.told_by ?? [])];
  const otherAccusers = (member.accused_by ?? [])
    .filter((by) => !heard.some((it) => it.by === by))
    .map((by) => ({ by, phi: null, last_heartbeat_age_s: null, patience: null }));
  const rows = [...heard, ...otherAccusers].map(
    ({ by, phi, last_heartbeat_age_s: age, patience }) =>
      h(
        "tr",
        {},
        h(
          "th",
          { scope: "row" },
          by,
          member.accused_by?.includes(by) && h("small", { class: "bad" }, " accuses"),
        ),
        h("td", {}, phi === null ? "–" : level(phi)),
        h("td", {}, age === null ? "–" : length(age)),
        h("td", {}, patience ? length(patience.length_s) : "–"),
      ),
  );
  const head = ["Observer", "φ", "Silent for", "Accused after"].map((it) => h("th", {}, it));
  const table = h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows));
  return card(
    "What each observer sees",
    rows.length ? table : h("p", {}, "No observer has answered."),
  );
}

/** @type {(detail: Detail, state: State) => Child} */
function directions({ member, link }, { answer: { host, host_id, cut_off }, links }) {
  if (member.is_self) return null;
  const own = { id: host_id, name: host };
  // The matrix shows a bad link before there is enough evidence for a finding.
  const matrix = links.find((it) => it.label === null);
  /** @type {(from: End, to: End, fault: string, finding: string | null) => View} */
  const direction = (from, to, fault, finding) => {
    const cell = matrix?.cells.find(
      (it) => matrix.groups[it.from].id === from.id && matrix.groups[it.to].id === to.id,
    );
    const seen = member.link_fault === fault ? "BROKEN" : cell && faultOf(cell);
    const words = [seen, finding && (seen ? `(${finding})` : finding)].filter(Boolean).join(" ");
    const isFine = !cut_off && member.observed && member.state === "up" && !member.link_fault;
    return h(
      "p",
      {},
      symbol(seen ? "bad" : finding ? "doubt" : isFine ? "good" : "idle"),
      `${from.name} → ${to.name}: ${words || (isFine ? "no fault seen" : "not known")}`,
    );
  };
  return card(
    "Link to this host",
    direction(member, own, "not-heard", link[0]),
    direction(own, member, "not-hearing", link[1]),
    !member.observed &&
      h(
        "p",
        {},
        h("small", {}, `${host} does not observe it now, and so measures no round trip or loss.`),
      ),
  );
}

/**
 * Says why there are no charts, or why they are old.
 * @type {(detail: Detail) => Child}
 */
function aboutCharts({ member, charts: { samples, end } }) {
  /** @type {(text: string) => View} */
  const note = (text) => h("p", { id: "about-charts", class: "wide" }, text);
  if (end) return note(`The charts end at ${end}, with the last sample.`);
  if (samples.length > 0 || member.is_self || ["up", "suspect"].includes(member.state)) return null;
  return note(
    "There are no charts, because this host has no samples from when the member was up. " +
      "They are taken only while this page is open, of the host's neighbours and the member in view.",
  );
}

/** @type {(detail: Detail, threshold: number) => Child[]} */
const charts = (detail, threshold) => [
  aboutCharts(detail),
  chart(detail.charts, {
    title: "φ of the link",
    value: (it) => it.phi,
    format: level,
    top: 2 * threshold,
    threshold,
  }),
  detail.member.state === "up" &&
    detail.charts.samples.some((it) => it.phi >= threshold) &&
    h(
      "p",
      { class: "wide" },
      "φ was above its threshold, but that alone is no verdict. A member is down only if it is ",
      "also silent for the time in “Accused after”, answers no probe, and most observers agree.",
    ),
  chart(detail.charts, {
    title: "Round trip",
    value: (it) => it.rtt_s,
    format: length,
    top: 0.001,
  }),
  chart(detail.charts, {
    title: "Lost heartbeats",
    value: (it) => it.loss,
    format: (share) => `${Number((100 * share).toFixed(1))} %`,
    top: 0.1,
  }),
];

/**
 * Shows what the stream says about a member, while its details are not current.
 * @type {(tile: Tile, isGone: boolean) => View}
 */
export const briefMemberView = (tile, isGone) =>
  h(
    "section",
    { id: "brief-member", class: "card" },
    h("h2", {}, symbol(toneOf(tile)), isGone && "Last known: ", `${tile.name} ${tile.state}`),
    h("p", {}, isGone ? "Its details are not known." : "Loading its details…"),
  );

/**
 * `isGone` says that no data comes any more. Figures about the present moment are then left out.
 * @type {(state: State, tile: Tile, detail: Detail, isGone: boolean) => View}
 */
export function memberView(state, tile, detail, isGone) {
  const [{ answer }, { report }] = [state, detail];
  const troubled = tile.services
    .filter((it) => it.tone === "bad")
    .map((it) => `${tile.name}/${it.name} ${it.state}`);
  return h(
    "section",
    { id: "member" },
    h(
      "div",
      { class: "card wide" },
      h("h2", {}, symbol(toneOf(tile)), isGone && "Last known: ", report.headline),
      troubled.length > 0 && h("p", { class: "pattern" }, `${troubled.join(", ")}.`),
      h(
        "p",
        { class: "chips" },
        [tile.addr, ...labelsOf(tile)].map((it) => h("code", {}, it)),
      ),
      facts([
        ["Why", report.why],
        ["Who", [report.who]],
        ["Runs", [report.runs]],
        ["Seen", [isGone ? null : report.seen]],
        ["Wait", [report.wait]],
        ["Had", [report.warnings]],
        ["Do", memberAdvice(report.advice, tile.name, state.demo)],
        ["Also", report.namesakes],
      ]),
    ),
    detail.services.length > 0 &&
      h("div", { id: "services", class: "wide" }, card("Services", entryList(detail.services))),
    charts(detail, answer.threshold),
    !isGone && [observers(detail, answer.host), directions(detail, state)],
    h("div", { class: "wide" }, card("Events", entryList(detail.entries))),
  );
}
