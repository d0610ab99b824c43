// All members as tiles, in groups. Troubled groups and members come first.

import { h, symbol } from "./dom.js";
import { bind, link, matches, searchField } from "./route.js";

export const RANK = { bad: 0, doubt: 1, idle: 2, good: 3 };
/** With more members, the healthy ones show only their names. */
const ROOMY_MAX = 60;
/** The most services on a tile. */
const SERVICES_MAX = 4;
/** Labels that usually name what fails together. */
export const DOMAINS = ["rack", "zone", "dc", "region"];
export const byName = new Intl.Collator("en", { numeric: true }).compare;

/** @type {(tile: Tile) => string[]} */
export const labelsOf = (tile) => Object.entries(tile.labels).map((pair) => pair.join("="));

/** @type {(tiles: Tile[]) => string[]} */
const keysOf = (tiles) => [...new Set(tiles.flatMap((it) => Object.keys(it.labels)))].sort(byName);

/** @type {(tiles: Tile[], key: string) => [string | null, Tile[]][]} */
const groupBy = (tiles, key) => [
  ...Map.groupBy(tiles, ({ labels }) => (Object.hasOwn(labels, key) ? labels[key] : null)),
];

/**
 * A member that is up is in trouble, too, if one of its services is down.
 * @type {(tile: Tile) => Tone}
 */
export const toneOf = ({ tone, services }) =>
  tone !== "bad" && services.some((it) => it.tone === "bad") ? "doubt" : tone;

/** @type {(tile: Tile) => Child[]} */
const serviceList = ({ services }) => [
  ...services
    .toSorted((a, b) => RANK[a.tone] - RANK[b.tone])
    .slice(0, SERVICES_MAX)
    .map(({ name, tone, state }) =>
      h("span", { class: "service" }, symbol(tone), `${name} ${state}`),
    ),
  services.length > SERVICES_MAX && h("span", {}, `and ${services.length - SERVICES_MAX} more`),
];

/** @type {(tile: Tile) => string[]} */
const servicesOf = (tile) =>
  tile.services.map(({ name, state }) => `${tile.name}/${name} ${state}`);

/** @type {(tile: Tile) => number} */
const rank = (tile) => RANK[toneOf(tile)];

/** @type {(tiles: Tile[]) => number} */
const troubled = (tiles) => tiles.filter((tile) => rank(tile) < RANK.idle).length;

/** @type {(tile: Tile, level: number) => View} */
const fullTile = (tile, level) =>
  h(
    "a",
    { id: tile.id, class: `tile ${toneOf(tile)}`, href: link({ member: tile.id }) },
    h("b", {}, symbol(toneOf(tile)), tile.name),
    h("span", {}, tile.state),
    serviceList(tile),
    !tile.has_left &&
      h(
        "span",
        { class: "phi", title: "0: heard. 2 to 8: silent. 10: absent." },
        `suspicion ${level.toFixed(1)}`,
        h("progress", { value: level / 10, "aria-hidden": "true" }),
      ),
  );

/** @type {(tile: Tile) => View} */
const smallTile = ({ id, name, state }) =>
  h("a", { id, class: "tile good", href: link({ member: id }), title: state }, name);

/** @type {{ tiles: Tile[], address: string, view: View } | undefined} */
let lastDense;

/** @type {(state: State, route: Route) => View} */
export function tilesView({ tiles, answer }, route) {
  // The dense form is slow to build, and changes only with the tiles and the levels.
  const address = `${link(route)} ${answer.suspicion}`;
  if (lastDense?.tiles === tiles && lastDense.address === address) return lastDense.view;
  const keys = keysOf(tiles);
  const wanted = route.group === undefined ? DOMAINS : [route.group];
  const key = wanted.find((it) => keys.includes(it)) ?? "";
  const found = tiles
    .filter((it) =>
      matches(route, [it.name, it.addr, it.state, ...labelsOf(it), ...servicesOf(it)]),
    )
    .sort((a, b) => rank(a) - rank(b) || byName(a.name, b.name));
  const isDense = found.length > ROOMY_MAX;
  const levels = new Map(answer.suspicion);
  const groups = groupBy(found, key)
    .map(([value, all]) => ({
      name: !key ? "Members" : value === null ? `without ${key}` : `${key}=${value}`,
      all,
      bad: troubled(all),
    }))
    .sort((a, b) => b.bad / b.all.length - a.bad / a.all.length || byName(a.name, b.name))
    .map(({ name, all, bad }) => {
      const { full, small } = Object.groupBy(all, (it) =>
        isDense && rank(it) === RANK.good ? "small" : "full",
      );
      const up = all.filter((it) => it.tone === "good").length;
      return h(
        "section",
        { id: `group-${encodeURIComponent(name)}`, class: "group" },
        h(
          "h2",
          {},
          `${name} `,
          h(
            "small",
            { class: bad > 0 && "bad" },
            bad ? `${bad} of ${all.length} in trouble` : `${up} of ${all.length} up`,
          ),
        ),
        full &&
          h(
            "div",
            { class: "tiles" },
            full.map((it) => fullTile(it, levels.get(it.id) ?? 0)),
          ),
        small &&
          h(
            "div",
            { id: `up-${encodeURIComponent(name)}`, class: "tiles small" },
            small.map(smallTile),
          ),
      );
    });
  const options = ["", ...keys].map((value) => h("option", { value }, value || "nothing"));
  const view = h(
    "section",
    { id: "members", class: isDense && "dense" },
    h(
      "div",
      { class: "tools" },
      searchField(route, "name, label, service, state"),
      h("label", {}, "Group by", h("select", { value: key, oninput: bind("group") }, options)),
    ),
    groups.length ? groups : h("p", {}, "No member matches."),
  );
  lastDense = isDense ? { tiles, address, view } : undefined;
  return view;
}
