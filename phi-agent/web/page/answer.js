// The top of the page: all is well, or what is wrong, since when, and what to do.

import { h, symbol } from "./dom.js";
import { link } from "./route.js";
import { deadGroups } from "./tiles.js";

/** Further problems and notes are folded, so that the tiles stay in sight. */
const OPEN_MAX = 2;

/** @type {(rows: [string, (string | null)[]][]) => View} */
export const facts = (rows) =>
  h(
    "dl",
    {},
    rows.flatMap(([term, lines]) =>
      lines.some(Boolean) ? [h("dt", {}, term), ...lines.map((line) => h("dd", {}, line))] : [],
    ),
  );

/** @type {(finding: Finding) => View} */
function finding({ title, since, problem: { name, id, what, advice } }) {
  const subject = name && h("a", { href: link({ member: id ?? name }) }, name);
  return h(
    "article",
    {},
    h("h2", {}, subject, ` ${title} `, since && h("small", {}, `since ${since}`)),
    facts([
      ["Why", [what]],
      ["Do", [advice]],
    ]),
  );
}

/** @type {(views: View[], open: number, total: number, noun: string) => Child[]} */
function fold(views, open, total, noun) {
  const rest = total - open;
  return [
    ...views.slice(0, open),
    rest > 0 &&
      h(
        "details",
        { id: noun },
        h("summary", {}, `${rest} more ${noun}${rest > 1 ? "s" : ""}`),
        views.slice(open),
        total > views.length && h("p", {}, `… and ${total - views.length} more; see the tiles`),
      ),
  ];
}

/** @type {(answer: Answer) => string} */
export function headline({ summary, cut_off, problem_count: count }) {
  if (cut_off) return `This host is cut off. ${summary}`;
  return count ? `${count} problem${count > 1 ? "s" : ""}. ${summary}` : summary;
}

/** @type {(state: State, isGone: boolean, isBrief: boolean) => View} */
export function answerView({ answer, tiles }, isGone, isBrief) {
  const tone = isGone ? "idle" : answer.problem_count ? "bad" : "good";
  const title = h(
    "h1",
    { "aria-live": "polite" },
    symbol(tone),
    isGone && "Last known: ",
    headline(answer),
  );
  const props = { id: "answer", class: `card ${tone}` };
  if (isBrief) return h("section", props, title);
  const dead = deadGroups(tiles)
    .slice(0, OPEN_MAX)
    .map(({ key, value, size }) =>
      h(
        "p",
        { class: "pattern" },
        `All ${size} members with `,
        h("a", { href: link({ group: key }) }, `${key}=${value}`),
        " are down.",
      ),
    );
  const notes = answer.notes.map((note) => h("p", {}, note));
  return h(
    "section",
    props,
    title,
    dead,
    answer.setup && h("pre", {}, answer.setup),
    fold(answer.problems.map(finding), dead.length ? 1 : OPEN_MAX, answer.problem_count, "problem"),
    fold(notes, OPEN_MAX, notes.length, "note"),
  );
}
