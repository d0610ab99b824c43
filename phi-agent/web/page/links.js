// The links between the groups of one label: a row for each sender, a column for each receiver.

import { h, symbol } from "./dom.js";
import { faultOf, length } from "./member.js";
import { bind } from "./route.js";
import { byName, DOMAINS } from "./tiles.js";

/** The name of the matrix in which each member is a group. No label can have it. */
const MEMBERS = "(member)";

/** @type {(matrix: Matrix) => string} */
const nameOf = (matrix) => matrix.label ?? MEMBERS;

/**
 * Says why no link between two groups is known.
 * @type {(from: Group, to: Group) => View}
 */
function emptyCellView(from, to) {
  const lost = [from, to].filter(({ members, unheard }) => unheard === members);
  if (lost.length === 0) return h("td", { title: "no link is watched" }, "–");
  // Hosts on the far side of a split may well reach each other.
  if (lost.length === 2) return h("td", { title: "this host hears neither end" }, "unknown");
  const title = `this host hears nothing from ${lost[0].value}`;
  return h("td", { class: "bad", title }, h("b", {}, symbol("bad"), "no contact"));
}

/** @type {(cell: Cell) => View} */
function cellView(cell) {
  const { links, cut, lossy, slow, rtt_s } = cell;
  const bad = Math.max(cut, lossy, slow);
  const tone = 2 * bad > links ? "bad" : bad ? "doubt" : "good";
  return h(
    "td",
    { class: tone },
    h("b", {}, symbol(tone), faultOf(cell)),
    h("span", {}, rtt_s === null ? "" : length(rtt_s)),
    links > 1 && h("small", {}, bad ? `${bad} of ${links} links` : `${links} links`),
  );
}

/** @type {(matrix: Matrix) => View} */
function table({ groups, cells }) {
  const order = [...groups.keys()].sort((a, b) => byName(groups[a].value, groups[b].value));
  const byPlace = new Map(cells.map((it) => [`${it.from} ${it.to}`, it]));
  /** @type {(place: number, scope: string) => View} */
  const head = (place, scope) => {
    const { value, members, unheard } = groups[place];
    const size = unheard ? `${members - unheard} of ${members} heard` : `${members} hosts`;
    return h("th", { scope }, value || "(empty)", members > 1 && h("small", {}, size));
  };
  const rows = order.map((from) =>
    h(
      "tr",
      {},
      head(from, "row"),
      order.map((to) => {
        const cell = byPlace.get(`${from} ${to}`);
        return cell ? cellView(cell) : emptyCellView(groups[from], groups[to]);
      }),
    ),
  );
  const columns = [h("th", {}, "from ↓ to →"), ...order.map((to) => head(to, "col"))];
  return h("table", {}, h("thead", {}, h("tr", {}, columns)), h("tbody", {}, rows));
}

/** @type {(state: State, route: Route) => View} */
export function linksView({ links, tiles }, route) {
  const matrix =
    links.find((it) => nameOf(it) === route.group) ??
    links.find((it) => DOMAINS.includes(nameOf(it))) ??
    links.at(0);
  if (!matrix) {
    const text =
      "No matrix. It needs a label with 2 to 32 values, such as zone, or 2 to 32 members.";
    return h("p", {}, text);
  }
  const options = links.map((it) => h("option", { value: nameOf(it) }, nameOf(it)));
  const select = h("select", { value: nameOf(matrix), oninput: bind("group") }, options);
  // A tile's name tells a host from its replacement.
  const names = new Map(tiles.map((it) => [it.id, it.name]));
  const groups = matrix.groups.map((it) => ({ ...it, value: names.get(it.id ?? "") ?? it.value }));
  return h(
    "section",
    { id: "links" },
    h("div", { class: "tools" }, h("label", {}, "Links between", select)),
    h(
      "div",
      { class: "card", tabindex: 0, role: "group", "aria-label": "Matrix" },
      table({ ...matrix, groups }),
    ),
    h(
      "small",
      {},
      "Loss shows only if it is above normal. Round trips are medians of the links that this host ",
      "has asked about; it learns a few more every ten seconds.",
    ),
  );
}
