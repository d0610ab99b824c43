// The buttons of `phi demo --web`.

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

/**
 * Returns what to do about an agent, a service, or without a name the cluster. The usual advice is
 * for hosts with units and logs. The demo has only its buttons.
 * @type {(usual: string[], name: string | null, processes?: Process[]) => string[]}
 */
export function adviceFor(usual, name, processes) {
  if (!processes) return usual;
  const broken = processes.filter((process) => process.state !== "running");
  return broken.filter((process) => !name || `${process.name}/`.startsWith(`${name}/`)).map(repair);
}
