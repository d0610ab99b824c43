// One figure over time. The line stretches with the page, and the labels are ordinary text.

import { h } from "./dom.js";

/** Samples that are further apart are not joined. */
const GAP_S = 3;

/**
 * @typedef {object} Chart
 * @property {string} title
 * @property {(sample: Sample) => number | null} value
 * @property {(value: number) => string} format
 * @property {number} top The least upper end of the scale.
 * @property {number} [threshold]
 */

/** @type {(charts: Charts, chart: Chart) => View | null} */
export function chart({ samples, window_s, end: until }, { title, value, format, top, threshold }) {
  const points = samples.flatMap((sample) => {
    const y = value(sample);
    return y === null ? [] : { age: sample.age_s, y };
  });
  const last = points.at(-1);
  if (!last) return null;
  // A young chart would be mostly empty.
  const span = Math.min(window_s, 20 * Math.ceil(samples[0].age_s / 20) || 20);
  const peak = Math.max(...points.map(({ y }) => y));
  // φ has no upper bound. Its threshold must stay in sight.
  const end = Math.min(
    top * 2 ** Math.ceil(Math.log2(Math.max(peak / top, 1))),
    threshold ? top * 4 : Infinity,
  );
  /** @type {(y: number) => string} */
  const height = (y) => (100 - 100 * Math.min(y / end, 1)).toFixed(1);
  const steps = points.map(({ age, y }, index) => {
    const move = index > 0 && points[index - 1].age - age < GAP_S ? "L" : "M";
    return `${move}${(100 - (100 * age) / span).toFixed(2)} ${height(y)}h0`;
  });
  const figures = `last ${format(last.y)}, highest ${format(peak)}`;
  const past = until ? "earlier" : "ago";
  /** @type {(name: string, labels: string[]) => View} */
  const axis = (name, labels) =>
    h(
      "div",
      { class: name, "aria-hidden": "true" },
      labels.map((it) => h("small", {}, it)),
    );
  return h(
    "figure",
    { class: threshold ? "card wide" : "card" },
    h(
      "figcaption",
      {},
      h("b", {}, `${title} `),
      h("small", {}, figures),
      !!threshold && h("small", { class: "legend bad" }, `threshold ${format(threshold)}`),
    ),
    axis("y", [end, end / 2, 0].map(format)),
    h(
      "svg",
      {
        viewBox: "0 0 100 100",
        preserveAspectRatio: "none",
        role: "img",
        "aria-label": `${title}: ${figures}`,
      },
      h("path", { class: "grid", d: "M0 0h100M0 50h100M0 100h100" }),
      !!threshold && h("path", { class: "threshold", d: `M0 ${height(threshold)}h100` }),
      h("path", { class: "line", d: steps.join("") }),
    ),
    axis("x", [`${span} s ${past}`, `${span / 2} s ${past}`, until ?? "now"]),
  );
}
