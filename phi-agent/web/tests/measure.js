// Prints how fast the page is, and how much memory it needs. It judges no time.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { agent, firstLine, open, painted, shows, start } from "./harness.js";
import { mock } from "./mock.js";

const MINUTES = Number(process.env.MINUTES ?? 10);
const RUNS = 9;

async function report(what, measure) {
  const times = [];
  for (let run = 0; run < RUNS; run++) times.push(Math.round(await measure(run)));
  times.sort((a, b) => a - b);
  console.log(`${what}: median ${times[RUNS >> 1]} ms, ${times[0]} to ${times.at(-1)} ms`);
}

test("real agents", async (t) => {
  const { socket, addr } = await agent(t, "first", "127.0.0.1:0");
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  await report("from SIGTERM to the tile of a member that is away", async (run) => {
    const other = await agent(t, `other-${run}`, "127.0.0.1:0", "--seed", addr);
    await shows(page, ".tile.good", `other-${run}`);
    await sleep(300);
    const began = Date.now();
    other.kill();
    return (await page.evaluate(painted, [".tile.idle", run + 1])) - began;
  });
  assert.deepEqual(errors, []);
});

test("1,000 members", async (t) => {
  const { socket, set } = await mock(t);
  const web = start(t, "web", "--socket", socket);
  const { page, context, errors } = await open(t, await firstLine(web));
  await report("first view of 1,000 members", async () => {
    const began = Date.now();
    await page.reload({ waitUntil: "commit" });
    return (await page.evaluate(painted, [".tile", 1000])) - began;
  });
  await report("from an event to its tile, among 1,000", async (run) => {
    await sleep(300 + 100 * run);
    const began = Date.now();
    set(100 * run + 50, "down");
    return (await page.evaluate(painted, [".tile.bad", run + 1])) - began;
  });
  // The history starts full, and a member changes every two seconds.
  for (let n = 0; n < 300; n++) set(999, "up");
  const tools = await context.newCDPSession(page);
  for (let minute = 1; minute <= MINUTES; minute++) {
    for (let step = 0; step < 30; step++, await sleep(2000))
      set(10 + 40 * (step >> 1), step % 2 ? "up" : "down");
    await tools.send("HeapProfiler.collectGarbage");
    const { usedSize } = await tools.send("Runtime.getHeapUsage");
    const { nodes } = await tools.send("Memory.getDOMCounters");
    const [, rss] = readFileSync(`/proc/${web.pid}/status`, "utf8").match(/VmRSS:\s*(\d+)/);
    console.log(`minute ${minute}: page ${usedSize >> 10} KiB, ${nodes} nodes; server ${rss} KiB`);
  }
  assert.deepEqual(errors, []);
});
