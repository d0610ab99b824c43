// Checks the layout of the page of phi-bench at several widths, light and dark, and saves pictures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { open } from "./harness.js";

const [file, shots, ...widths] = process.argv.slice(2);
const HEIGHT_MAX = 16_000; // a screenshot ends here

/** Finds empty pictures; words that overlap, are cut off, too small or too pale; and wide tables. */
function faults() {
  document.querySelectorAll("details").forEach((it) => (it.open = true));
  const seen = (node) => node.getClientRects().length > 0;
  const charts = [...document.querySelectorAll("svg[role=img]")].filter(seen);
  const wrong = [];
  for (const chart of charts) {
    const say = (text) => wrong.push(`${chart.ariaLabel}: ${text}`);
    const lines = [...chart.querySelectorAll("path.line")];
    const drawn =
      chart.querySelector("rect.bar") ||
      lines.some((line) => {
        const box = line.getBBox();
        return box.width > 20 && box.height > 20 && getComputedStyle(line).stroke !== "none";
      });
    if (!drawn) say("it has no line");
    const frame = chart.getBoundingClientRect();
    const scale = frame.width / chart.viewBox.baseVal.width;
    const words = [...chart.querySelectorAll("text")].map((node) => {
      const { left, right, top, bottom } = node.getBoundingClientRect();
      const pixels = parseFloat(getComputedStyle(node).fontSize) * scale;
      return { text: node.textContent, left, right, top: top + 2, bottom: bottom - 2, pixels };
    });
    for (const [place, a] of words.entries()) {
      if (a.pixels < 9.5) say(`"${a.text}" is ${a.pixels.toFixed(1)} pixels high`);
      const within =
        a.left >= frame.left - 1 &&
        a.right <= frame.right + 1 &&
        a.top >= frame.top - 1 &&
        a.bottom <= frame.bottom + 1;
      if (!within) say(`"${a.text}" is cut off`);
      for (const b of words.slice(place + 1)) {
        const apart = a.right < b.left || b.right < a.left || a.bottom < b.top || b.bottom < a.top;
        if (!apart) say(`"${a.text}" overlaps "${b.text}"`);
      }
    }
  }
  const rgb = (text) => (text.match(/[\d.]+/g) || []).map(Number);
  const light = ([r, g, b]) =>
    [r, g, b]
      .map((c) => c / 255)
      .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
      .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const canvas = document.head.appendChild(document.createElement("meta"));
  canvas.style.backgroundColor = "Canvas"; // what the browser paints behind the page
  const ground = (node) => {
    for (; node; node = node.parentElement) {
      const color = rgb(getComputedStyle(node).backgroundColor);
      if (color.length === 3) return color;
    }
    return rgb(getComputedStyle(canvas).backgroundColor);
  };
  const pale = new Set();
  for (const node of document.querySelectorAll("body *")) {
    const own = [...node.childNodes].some((n) => n.nodeType === 3 && n.textContent.trim());
    if (!own || !seen(node)) continue;
    const style = getComputedStyle(node);
    const color = rgb(node instanceof SVGElement ? style.fill : style.color);
    const [a, b] = [light(color), light(ground(node))].sort((a, b) => b - a);
    const contrast = (a + 0.05) / (b + 0.05);
    if (contrast < 4.5)
      pale.add(`"${node.textContent.trim()}" is too pale: contrast ${contrast.toFixed(1)}`);
  }
  wrong.push(...pale);
  for (const box of document.querySelectorAll(".scroll")) {
    const name = box.querySelector("th")?.closest("tr").textContent.trim().slice(0, 30);
    if (box.scrollWidth > box.clientWidth + 1)
      wrong.push(`the table "${name}" needs ${box.scrollWidth} pixels and has ${box.clientWidth}`);
    for (const cell of box.querySelectorAll("td"))
      if (cell.scrollWidth > cell.clientWidth + 1) wrong.push(`"${cell.textContent}" is cut off`);
  }
  const page = document.documentElement.scrollWidth;
  if (page > innerWidth) wrong.push(`the page is ${page} pixels wide`);
  if (charts.length < 2) wrong.push("pictures are missing");
  return wrong;
}

for (const width of widths.map(Number))
  for (const colorScheme of ["light", "dark"])
    test(`the report at ${width} pixels, ${colorScheme}`, async (t) => {
      const screen = { viewport: { width, height: 900 }, colorScheme, offline: true };
      const { page, errors } = await open(t, pathToFileURL(file).href, screen);
      const wrong = await page.evaluate(faults);
      const clip = { x: 0, y: 0, width, height: HEIGHT_MAX };
      await page.screenshot({ path: `${shots}/${width}-${colorScheme}.png`, fullPage: true, clip });
      assert.deepEqual([...wrong, ...errors], []);
    });
