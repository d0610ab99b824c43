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

/**
 * Returns what to do about an agent or a service. In the demo, a button replaces the usual advice.
 * @type {(usual: string[], name: string | null, processes?: Process[]) => string[]}
 */
export function adviceFor(usual, name, processes) {
  if (!processes) return usual;
  const broken = processes.filter(
    (it) => it.state !== "running" && `${it.name}/`.startsWith(`${name}/`),
  );
  const repairs = broken.map(
    (it) => `press ${it.state === "paused" ? "Resume" : "Restart"} next to ${it.name}, above`,
  );
  // The agents of the demo have no hosts to log in to.
  return repairs.length ? repairs : usual.filter((line) => !line.includes("ssh "));
}
