// The top of the page: all is well, or what is wrong, since when, and what to do.

import { problemAdvice, usableNote } from "./demo.js";
import { h, symbol } from "./dom.js";
import { link } from "./route.js";

/** Further problems and notes are folded, so that the tiles stay in sight. */
const OPEN_MAX = 2;
const OPEN_WIDE_MAX = 4;
const wide = matchMedia("(width >= 60rem)");

/**
 * Shows what stands in backticks as code.
 * @type {(text: string | null) => Child[]}
 */
export const prose = (text) =>
  (text ?? "").split(/`([^`]+)`/).map((part, place) => (place % 2 ? h("code", {}, part) : part));

/** @type {(rows: [string, (string | null)[]][]) => View} */
export const facts = (rows) =>
  h(
    "dl",
    {},
    rows.flatMap(([term, lines]) =>
      lines.some(Boolean)
        ? [h("dt", {}, term), ...lines.map((line) => h("dd", {}, prose(line)))]
        : [],
    ),
  );

/** @type {(finding: Finding, demo?: Process[]) => View} */
function finding({ subject, title, since, victims, problem }, demo) {
  const { name, id, what, finding } = problem;
  const group = finding?.label ?? "";
  /** @type {Route} */
  const to = name
    ? { member: id ?? name }
    : { group, ...(finding?.kind !== "lost" && { view: "links" }) };
  const about = subject && h("a", { href: link(to) }, subject);
  return h(
    "article",
    {},
    h("h2", {}, about, ` ${title} `, since && h("small", {}, `since ${since}`)),
    facts([
      ["Why", [what]],
      ["Down", victims],
      ["Do", problemAdvice(problem, demo)],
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
export function answerView({ answer, demo }, isGone, isBrief) {
  const withoutProblems = answer.is_informed ? "good" : "idle";
  const tone = isGone ? "idle" : answer.problem_count ? "bad" : withoutProblems;
  const title = h(
    "h1",
    { "aria-live": "polite" },
    symbol(tone),
    isGone && "Last known: ",
    headline(answer),
  );
  const props = { id: "answer", class: `card ${tone}` };
  if (isBrief) return h("section", props, title);
  const open = wide.matches ? OPEN_WIDE_MAX : OPEN_MAX;
  const notes = answer.notes.map((note) => h("p", {}, prose(usableNote(note, demo))));
  const problems = answer.problems.map((it) => finding(it, demo));
  return h(
    "section",
    props,
    title,
    !demo && answer.setup && h("pre", {}, answer.setup),
    fold(problems, open, answer.problem_count, "problem"),
    fold(notes, open, notes.length, "note"),
  );
}
