// Real programs on loopback and a real browser. Each ends with the test that started it.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { after, before } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import axe from "axe-core";
import { chromium } from "playwright-core";

export const PHI = `${process.env.PROGRAMS}/phi`;
export const dir = mkdtempSync(`${tmpdir()}/phi-web-`);
const LIMIT_MS = 30_000;
const env = { PATH: process.env.PATH, TMPDIR: dir };

let browser;
before(async () => {
  const executablePath =
    process.env.CHROMIUM ?? execFileSync("which", ["chromium"]).toString().trim();
  browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
});
after(async () => {
  await browser?.close();
  rmSync(dir, { recursive: true });
});

export const ask = (...args) => execFileSync(PHI, args, { env, stdio: "pipe" }).toString();

export async function eventually(check) {
  for (const end = Date.now() + LIMIT_MS; ; await sleep(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

export function start(t, ...args) {
  const child = spawn(PHI, args, { env, stdio: ["ignore", "pipe", "ignore"] });
  child.ended = once(child, "exit");
  t.after(() => {
    child.kill("SIGCONT");
    child.kill();
    return child.ended;
  });
  return child;
}

export async function firstLine(child) {
  for await (const line of createInterface(child.stdout)) return line;
  assert.fail(`${child.spawnargs.join(" ")} printed nothing`);
}

export async function agent(t, name, bind, ...args) {
  const socket = `${dir}/${name}.sock`;
  const usual = `run --exit-with-parent --interval 250ms --name ${name}`;
  if (!args.includes("--config")) args.push("--config", "/dev/null");
  const files = ["--keys", `${dir}/none`, "--state-dir", `${dir}/${name}`, "--socket", socket];
  const child = start(t, ...usual.split(" "), ...files, "--bind", bind, ...args);
  const { members } = await eventually(() =>
    JSON.parse(ask("members", "--json", "--socket", socket)),
  );
  return Object.assign(child, { socket, addr: members.find((it) => it.is_self).addr });
}

/** Opens a tab. `errors` collects console messages and requests to elsewhere, of all tabs. */
export async function open(t, url, screen = { viewport: { width: 1280, height: 800 } }) {
  const context = await browser.newContext(screen);
  t.after(() => context.close());
  context.setDefaultTimeout(LIMIT_MS);
  const errors = [];
  context.on("console", (message) => errors.push(message.text()));
  context.on("weberror", (error) => errors.push(error.error().stack));
  context.on("request", (request) => request.url().startsWith(url) || errors.push(request.url()));
  const page = await context.newPage();
  await page.goto(url);
  return { page, context, errors };
}

/** Runs in the page. Returns the time after the first frame with so many such elements. */
export async function painted([selector, count]) {
  do await new Promise(requestAnimationFrame);
  while (document.querySelectorAll(selector).length < count);
  await new Promise((resolve) => setTimeout(resolve));
  return Date.now();
}

export const shows = (page, selector, hasText) =>
  page.locator(selector, { hasText }).first().waitFor();

/** Collects the texts of all elements that ever match from now on. Returns their getter. */
export async function collect(page, selector) {
  const texts = await page.evaluateHandle((selector) => {
    const texts = new Set();
    const add = () =>
      document.querySelectorAll(selector).forEach((it) => texts.add(it.textContent));
    const all = { subtree: true, childList: true, characterData: true, attributes: true };
    new MutationObserver(add).observe(document.body, all);
    return texts;
  }, selector);
  return () => texts.evaluate((texts) => [...texts]);
}

/** Checks the view with axe, at two widths and in both themes. `SHOTS` asks for pictures. */
export async function audit(page, name) {
  const { SHOTS } = process.env;
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const looks = [
    [360, "light"],
    [1280, "dark"],
    [360, "dark"],
    [1280, "light"],
  ];
  for (const [width, colorScheme] of looks.slice(SHOTS ? 0 : 2)) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    if (SHOTS)
      await page.screenshot({
        path: `${SHOTS}/${name}-${width}-${colorScheme}.png`,
        fullPage: true,
        clip: { x: 0, y: 0, width, height: 1300 },
      });
    const faults = await page.evaluate(async () => {
      // Further groups only repeat the first ones, and take long.
      const scope = { exclude: [".group:nth-of-type(n + 4)"] };
      const { violations } = await window.axe.run(scope, { resultTypes: ["violations"] });
      const faults = violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`);
      return document.documentElement.scrollWidth > innerWidth ? [...faults, "too wide"] : faults;
    });
    assert.deepEqual(faults, [], `${name}, ${width} pixels, ${colorScheme}`);
  }
}
