// Each service with its instances. Troubled services and instances come first.

import { usableNote } from "./demo.js";
import { h, symbol } from "./dom.js";
import { link, matches, searchField } from "./route.js";
import { byName, RANK } from "./tiles.js";

/** The most instances that a service shows. The search finds the others. */
const INSTANCES_MAX = 60;

/** @typedef {Service & { host: Tile }} Instance */

/** @type {(instance: Instance) => View} */
const instanceView = ({ host, tone, state, why }) =>
  h(
    "a",
    { class: `tile ${tone}`, href: link({ member: host.id }) },
    h("b", {}, symbol(tone), host.name),
    h("span", {}, why ? `${state}: ${why}` : state),
  );

/** @type {(name: string, all: Instance[], found: Instance[]) => View} */
function serviceView(name, all, found) {
  // A host that has left is not expected to run the service.
  const expected = all.filter((it) => !it.host.has_left);
  const up = expected.filter((it) => it.tone === "good").length;
  const tone = all.some((it) => it.tone === "bad") ? "bad" : up ? "good" : "idle";
  const rest = found.length - INSTANCES_MAX;
  return h(
    "section",
    { id: `service-${name}`, class: "group" },
    h("h2", {}, symbol(tone), `${name}: ${up} of ${expected.length} up`),
    h("div", { class: "tiles" }, found.slice(0, INSTANCES_MAX).map(instanceView)),
    rest > 0 && h("p", {}, `and ${rest} more`),
  );
}

/** @type {(state: State, route: Route) => View} */
export function servicesView({ tiles, demo, answer: { services_doubt: doubt } }, route) {
  const instances = tiles
    .toSorted((a, b) => byName(a.name, b.name))
    .flatMap((host) => host.services.map((it) => ({ ...it, host })))
    .sort((a, b) => RANK[a.tone] - RANK[b.tone]);
  /** @type {(all: Instance[]) => number} */
  const trouble = (all) => Number(all[0].tone === "bad");
  const groups = [...Map.groupBy(instances, (it) => it.name)]
    .sort(([a, ofA], [b, ofB]) => trouble(ofB) - trouble(ofA) || byName(a, b))
    .flatMap(([name, all]) => {
      const found = all.filter((it) => matches(route, [`${it.host.name}/${name}`, it.state]));
      return found.length ? [serviceView(name, all, found)] : [];
    });
  const none = instances.length
    ? "No service matches."
    : usableNote("No services. To report one: phi beat NAME -- PROGRAM", demo);
  return h(
    "section",
    { id: "by-service" },
    h("div", { class: "tools" }, searchField(route, "service, host, state")),
    doubt && h("p", {}, `${doubt}.`),
    groups.length ? groups : !doubt && h("p", {}, none),
  );
}
