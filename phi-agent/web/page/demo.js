// The buttons of `phi demo --web`.

import { h } from "./dom.js";

/** @type {(process: Process, index: number) => View} */
function controls({ name, state }, index) {
  /** @type {(action: string, disabled: boolean) => View} */
  const button = (action, disabled) => {
    // If the demo has ended, the page says so already.
    const onclick = () =>
      fetch(`demo/${index}/${action.toLowerCase()}`, { method: "POST" }).catch(() => {});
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
