// The buttons of `phi demo --web`, and the advice that leads to them.

import { h } from "./dom.js";

/** @type {(process: Process, index: number) => View} */
function controls({ name, state }, index) {
  /** @type {(action: string, disabled: boolean) => View} */
  const button = (action, disabled) => {
    /** @type {(event: Event) => void} */
    const onclick = (event) => {
      // The second click of a double click would undo the first.
      if (event instanceof MouseEvent && event.detail > 1) return;
      // If the demo has ended, the page says so already.
      fetch(`demo/${index}/${action.toLowerCase()}`, { method: "POST" }).catch(() => {});
    };
    return h("button", { onclick, disabled, "aria-label": `${action} ${name}` }, action);
  };
  return h(
    "li",
    {},
    h("span", {}, `${name} `, h("small", { class: state !== "running" && "bad" }, state)),
    button(state === "paused" ? "Resume" : "Pause", state === "killed"),
    button(state === "killed" ? "Restart" : "Kill", false),
  );
}

/** @type {(processes: Process[]) => View} */
export const demoView = (processes) =>
  h(
    "section",
    { id: "demo", class: "card" },
    h(
      "h2",
      {},
      "Break something ",
      h("small", {}, "These are real processes. Pause one, and watch its suspicion rise."),
    ),
    h("ul", {}, processes.map(controls)),
  );

/** @type {(process: Process) => string} */
const repair = ({ name, state }) =>
  `press ${state === "paused" ? "Resume" : "Restart"} next to ${name}, above`;

/**
 * Says why the page gets no data. It reads the first process of the demo.
 * @type {(processes: Process[]) => string}
 */
export function withoutAgent([agent]) {
  const what = `This page gets its data from ${agent.name}`;
  if (agent.state === "running") return `${what}, which does not answer yet.`;
  return `${what}, which you have ${agent.state}: ${repair(agent)}.`;
}

/** With all processes running, only the traces of an earlier fault are left. */
const WAIT = "wait: this ends by itself";
/** The problems that come from missing other agents, whichever those are. */
const OF_ANY_AGENT = ["cut-off", "not-heard", "no-majority", "not-met", "seed", "lost"];

/** @type {(processes: Process[]) => Process[]} */
const broken = (processes) => processes.filter(({ state }) => state !== "running");

/**
 * Returns whether `path` is `outer`, or a service of it.
 * @type {(path: string, outer: string) => boolean}
 */
const isWithin = (path, outer) => `${path}/`.startsWith(`${outer}/`);

/**
 * Returns what to do about a problem. The usual advice is for hosts with units and logs. The demo
 * has only its buttons.
 * @type {(problem: Finding["problem"], processes?: Process[]) => string[]}
 */
export function problemAdvice({ problem: kind, name, service, advice }, processes) {
  if (!processes) return [advice];
  const subject = service ? `${name}/${service}` : name;
  /** @type {(process: Process) => boolean} */
  const isCause = ({ name: path }) => {
    if (OF_ANY_AGENT.includes(kind)) return !path.includes("/");
    // A service needs its agent too.
    return !!subject && isWithin(subject, path);
  };
  const repairs = broken(processes).filter(isCause).map(repair);
  return repairs.length ? repairs : [WAIT];
}

/**
 * Returns what to do about an agent and its services. A healthy one has no `usual` advice.
 * @type {(usual: string[], name: string, processes?: Process[]) => string[]}
 */
export function memberAdvice(usual, name, processes) {
  if (!processes) return usual;
  const own = broken(processes).filter((process) => isWithin(process.name, name));
  return own.length || !usual.length ? own.map(repair) : [WAIT];
}

/**
 * Ends a note before its first clause that names a command or a setting. The demo has neither.
 * @type {(note: string, processes?: Process[]) => string}
 */
export function usableNote(note, processes) {
  if (!processes) return note;
  return note.replace(/[.;] [^.;]*(`|\bphi |systemctl ).*/, "");
}
