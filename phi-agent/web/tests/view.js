// Prints how long a running page takes to show all members. It judges no time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { open, painted } from "./harness.js";

const [url, members] = process.argv.slice(2);

test("first view", { skip: !url }, async (t) => {
  const { page, errors } = await open(t, url);
  const times = [];
  for (let run = 0; run < 3; run++) {
    await page.goto("about:blank");
    const began = Date.now();
    await page.goto(url, { waitUntil: "commit" });
    times.push((await page.evaluate(painted, [".tile", Number(members)])) - began);
  }
  console.log(`${times.sort((a, b) => a - b)[1]} ms`);
  assert.deepEqual(errors, []);
});
