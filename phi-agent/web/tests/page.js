// What a user sees on the page when things fail.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { get, request } from "node:http";
import { userInfo } from "node:os";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import openapi from "../../openapi/phi.json" with { type: "json" };
import {
  agent,
  ask,
  audit,
  collect,
  dir,
  eventually,
  firstLine,
  open,
  painted,
  shows,
  start,
} from "./harness.js";
import { mock } from "./mock.js";

const HTML = "<img src=x onerror=alert(1)>";
const ANY_PORT = "127.0.0.1:0";

test("five real agents", async (t) => {
  let db1 = await agent(t, "db1", ANY_PORT, "--label", "rack=a");
  const join = (name, label) => agent(t, name, ANY_PORT, "--seed", db1.addr, "--label", label);
  const others = await Promise.all([
    join("db2", "rack=a"),
    join("web1", "rack=b"),
    join("web2", "rack=b"),
    join("odd", `rack=${HTML}\u202e`),
  ]);
  const web = start(t, "web", "--socket", db1.socket);
  const url = await firstLine(web);
  const { page, context, errors } = await open(t, url);
  const step = (name, body) =>
    t.test(name, async (subtest) => {
      try {
        await body();
      } catch (error) {
        // A timeout names only the text that it waited for, and not what the page showed instead.
        for (const tab of context.pages()) {
          // If the browser is gone, that must not hide why the step failed.
          subtest.diagnostic(await tab.textContent("body").catch(String));
        }
        throw error;
      }
      assert.deepEqual(errors.splice(0), []);
    });
  const restart = async () => (db1 = await agent(t, "db1", db1.addr, "--label", "rack=a"));

  await step("all is well, in the words of phi", async () => {
    await shows(page, "h1", "All is well: 5 up");
    assert.equal(await page.textContent("h1"), ask("--socket", db1.socket).trim());
  });

  await step("a label with HTML stays text", async () => {
    await shows(page, ".group h2", `rack=${HTML}\\u202e`);
    assert.equal(await page.locator("img").count(), 0);
  });

  await step("other users, other sites and orders are refused", async () => {
    const status = async (to, options) =>
      (await once(get(to, options), "response"))[0].resume().statusCode;
    assert.equal(await status(url, {}), 200);
    assert.equal(await status(new URL("/0/stream", url), {}), 403);
    assert.equal(await status(url, { headers: { host: "other.invalid" } }), 403);
    assert.equal(await status(url, { headers: { origin: "http://other.invalid" } }), 403);
    assert.equal(await status(`${url}demo/0/kill`, { method: "POST" }), 404);
    assert.match((await fetch(url)).headers.get("content-security-policy"), /^default-src 'none'/);
    assert.throws(() => ask("web", "--socket", `${dir}/none.sock`), { status: 69 });
  });

  await step("the keyboard finds a member, and its link shows all observers", async () => {
    for (const key of [...Array(6).fill("Tab"), ..."web1", "Tab", "Tab", "Enter"])
      await page.keyboard.press(key);
    await shows(page, "#member h2", "web1");
    await page.reload();
    await eventually(async () =>
      assert.deepEqual(await page.locator("tbody th").allTextContents(), [
        "db1",
        "db2",
        "odd",
        "web2",
      ]),
    );
    for (const text of ["threshold 2.", "Round trip", "Lost"]) await shows(page, "figure", text);
  });

  await step("the matrix has round trips between the racks", async () => {
    await page.click("nav >> text=Links");
    await shows(page, "#links tbody tr:has(th:text-is('a')) td.good", /ms.*links/);
    await shows(page, "#links th", HTML);
    await page.selectOption("select", "(member)");
    await eventually(async () => assert.equal(await page.locator("#links td.good").count(), 20));
    await audit(page, "links");
    await page.goBack();
  });

  await step("a kill shows with its reason in each view", async () => {
    others[1].kill("SIGKILL");
    await shows(page, "#member dd", "ssh web1 systemctl status phi");
    await shows(page, "#about-charts", /The charts end at \d\d:/);
    await shows(page, "figure.wide .x", /20 s earlier.*\d\d:\d\d:\d\d$/);
    await audit(page, "down-member");
    await page.click("nav >> text=Timeline");
    await shows(page, "#timeline li", /web1DOWN.*port refused/);
    await audit(page, "timeline");
    await page.click("nav >> text=Members");
    await shows(page, "#answer article", /web1 DOWN since.*port refused/);
    assert.match(await page.locator(".tile").first().textContent(), /^web1DOWN/);
  });

  await step("a service that hangs shows on its host", async () => {
    const beat = start(
      t,
      "beat",
      "pg",
      "--every",
      "250ms",
      "--socket",
      others[0].socket,
      "--",
      "sleep",
      "600",
    );
    await shows(page, ".tile.good", /db2.*pg up/);
    beat.kill("SIGSTOP");
    await shows(page, ".tile.doubt", /db2.*pg down/);
    await shows(page, "#answer article", "db2/pg: its heartbeats stopped");
    await shows(page, "#latest li:first-child", /db2\/pg.*down/);
    await page.click(".tile.doubt");
    await shows(page, "#services", "its heartbeats stopped");
    await shows(page, "#member h2:has(.doubt) + .pattern", "db2/pg down");
    await shows(page, "#member dt:text-is('Do') ~ dd", "pg: see on db2 whether it hangs");
    await page.click("nav >> text=Members");
    await page.click(".tile:has-text('web2')");
    await shows(page, "#member h2", "web2");
    assert.doesNotMatch(await page.textContent("#member"), /pg: /);
    await page.goBack();
    await page.goBack();
    await shows(page, "#member h2", "db2");
    await audit(page, "host-with-service");
    beat.kill("SIGCONT");
    await shows(page, "#services li", /db2\/pgup$/);
    await page.goBack();
  });

  await step("the view by service counts the instances, the troubled ones first", async () => {
    const beat = (host, ...words) => start(t, "beat", "web", "--socket", host.socket, ...words);
    const beats = [db1, others[0]].map((host) => beat(host, "--", "sleep", "600"));
    const report = async (body) => {
      const to = { socketPath: others[2].socket, method: "PUT", path: "/v1/services/web" };
      const [response] = await once(request(to).end(JSON.stringify(body)), "response");
      assert.equal(response.resume().statusCode, 200);
    };
    await report({ reason: "check-failed", message: HTML });
    await page.click("nav >> text=Services");
    await shows(page, ".group:first-of-type h2:has(.bad)", "web: 2 of 3 up");
    await shows(page, "#service-web .tile.bad:first-child", /^web2down, failed: its check/);
    await shows(page, "#service-web .tile.bad", HTML);
    assert.equal(await page.locator("img").count(), 0);
    await shows(page, "#service-pg h2:has(.good)", "pg: 1 of 1 up");
    await audit(page, "services");
    await report({ back_within_s: 3600 });
    const planned = /^web2in maintenance: ends by [\d:]+$/;
    await shows(page, "#service-web:has(h2 .good) .tile.idle", planned);
    await page.fill("input", "db1/");
    await eventually(async () => assert.equal(await page.locator(".tile").count(), 1));
    await shows(page, ".group h2", "web: 2 of 3 up");
    beats.forEach((it) => it.kill());
    await shows(page, ".group h2:has(.idle)", "web: 0 of 3 up");
    await page.click("nav >> text=Members");
  });

  await step("a host that hears no other is cut off, and recovers", async () => {
    others.forEach((it) => it.kill("SIGSTOP"));
    await shows(page, "#old", "CUT OFF: all data on this page is old");
    await audit(page, "cut-off");
    await page.click("nav >> text=Links");
    await shows(page, "#links td.bad", "no contact");
    assert.equal(await page.locator("#links td.good").count(), 0);
    await page.click("nav >> text=Services");
    await shows(page, "#by-service p", "cannot know all services");
    await page.click("nav >> text=Members");
    others.forEach((it) => it.kill("SIGCONT"));
    await shows(page, "header", "live");
    await shows(page, "h1", "4 up, 1 down");
  });

  await step("the page outlives a hang and a restart of its agent", async () => {
    db1.kill("SIGSTOP");
    await shows(page, "#old", "its process hangs");
    db1.kill("SIGKILL");
    await shows(page, "#old", "no agent answers");
    await shows(page, "#old", /last answer came at \d\d:/);
    await shows(page, ".old .tile", "db2");
    const symbols = () =>
      page
        .locator("#data .symbol:not(.events *), #services .symbol")
        .evaluateAll((all) => all.map((it) => getComputedStyle(it, "::before").content));
    for (const [to, view] of [
      [".tile:has-text('db2')", "#member"],
      ["nav >> text=Links", "#links"],
      ["nav >> text=Services", "#by-service"],
      ["nav >> text=Members", "#members"],
    ]) {
      await page.click(to);
      await page.waitForSelector(view);
      assert.deepEqual([...new Set(await symbols())], ['"?"'], view);
      assert.doesNotMatch(await page.textContent("#data"), /last heartbeat .* ago|no fault seen/);
      if (process.env.SHOTS) await audit(page, `gone-${view.slice(1)}`);
    }
    await restart();
    await shows(page, "header", "live");
    await shows(page, "h1", "4 up");
  });

  await step("tabs share one stream, and take it over", async () => {
    let streams = 0;
    context.on("request", (request) => (streams += request.url().endsWith("/stream")));
    const second = await context.newPage();
    await second.goto(url);
    await shows(second, "h1", "4 up");
    assert.equal(streams, 0);
    await page.close();
    others[2].kill("SIGKILL");
    await shows(second, ".tile.bad", "web2");
    assert.equal(streams, 1);
  });

  await step("a server that hangs is noticed", async () => {
    const [last] = context.pages();
    web.kill("SIGSTOP");
    await shows(last, "#old", "NO CONNECTION");
    web.kill("SIGCONT");
    await shows(last, "header", "live");
  });
});

test("one dead host is no lost zone, but half of the hosts may be a split", async (t) => {
  // On loopback, the host of a frozen agent would answer the host check.
  const inZone = (name, ...args) =>
    agent(t, name, ANY_PORT, "--host-check=false", `--label=zone=${name[0]}`, ...args);
  const a1 = await inZone("a1");
  const join = (name) => inZone(name, "--seed", a1.addr);
  const [, b1, b2] = await Promise.all(["a2", "b1", "b2"].map(join));
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", a1.socket)));
  const cells = (tone) => page.locator(`#links td.${tone}`);
  await shows(page, "h1", "All is well: 4 up");
  await page.click("nav >> text=Links");
  await eventually(async () => assert.equal(await cells("good").count(), 4));

  b1.kill("SIGSTOP");
  await shows(page, "#links th", "1 of 2 heard");
  assert.deepEqual([await cells("good").count(), await cells("bad").count()], [3, 0]);

  b2.kill("SIGSTOP");
  await shows(page, "#answer article", /NO MAJORITY.*this may be a split.*zone=b.*b1, b2/);
  await shows(page, "h1", "1 problem.");
  await shows(page, "#links th", "0 of 2 heard");
  assert.deepEqual(await cells("bad").allTextContents(), ["no contact", "no contact"]);
  assert.equal(await cells("good").count(), 1);
  await audit(page, "split");

  [b1, b2].forEach((it) => it.kill("SIGCONT"));
  await eventually(async () => assert.equal(await cells("good").count(), 4));
  assert.deepEqual(errors, []);
});

test("a member's view shows no old state as live", async (t) => {
  const { socket, set } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  let gate = Promise.withResolvers();
  await page.route("**/members/*", (route) => gate.promise.then(() => route.continue()));
  const hold = () => (gate = Promise.withResolvers());
  const visit = (n) => page.click(`[id="${String(n).padStart(32, "0")}"]`);
  gate.resolve();

  await visit(1);
  await shows(page, "#member h2", /host-1\s+up/);
  await page.goBack();
  set(1, "down");
  await shows(page, ".tile.bad", "host-1");
  hold();
  await visit(1);
  await shows(page, "#data h2:has(.bad)", /^host-1 DOWN/);
  await shows(page, "#data p", "Loading its details");
  await audit(page, "loading-member");
  gate.resolve();
  await shows(page, "#member h2", /host-1\s+DOWN/);
  await page.goBack();

  await visit(2);
  await shows(page, "#member h2", /host-2\s+up/);
  hold();
  set(2, "down");
  await shows(page, "h1", "2 down");
  assert.match(await page.textContent("#data h2"), /host-2\s+DOWN/);
  gate.resolve();
  await shows(page, "#member h2", /host-2\s+DOWN/);

  // The details of a member that does not change get old too, but the server is not lost.
  hold();
  await shows(page, "#data p", "Loading its details");
  assert.equal(await page.locator("#old").count(), 0);
  gate.resolve();
  await shows(page, "#member h2", /host-2\s+DOWN/);
  assert.deepEqual(errors, []);
});

test("an agent that resumes gives no verdict until it has caught up", async (t) => {
  const a1 = await agent(t, "frozen-a1", ANY_PORT);
  const join = (n) => agent(t, `frozen-a${n}`, ANY_PORT, "--seed", a1.addr);
  const [a2, victim] = await Promise.all([2, 3, 4, 5].map(join));
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", a1.socket)));
  await shows(page, "#answer.good", "All is well: 5 up");
  a1.kill("SIGSTOP");
  await shows(page, "#old", "its process hangs");
  // Once the others have given up on it, no news waits for it in its socket.
  await eventually(() => assert.match(ask("members", "--socket", a2.socket), /frozen-a1.*DOWN/));
  victim.kill("SIGKILL");
  await eventually(() => assert.match(ask("members", "--socket", a2.socket), /frozen-a3.*DOWN/));
  await page.click("nav >> text=Links");
  const verdicts = await collect(page, "#answer.good");
  const ticks = await collect(page, "#data:not(.old) #links tbody tr:has(td.good) th");
  a1.kill("SIGCONT");
  await shows(page, "#answer.bad h1", "4 up, 1 down");
  await shows(page, "#data:not(.old) #links td.bad", "no contact");
  assert.deepEqual(await verdicts(), []);
  assert.ok(!(await ticks()).includes("frozen-a3"));
  await agent(t, "frozen-a3", victim.addr);
  await shows(page, "#answer.good", "All is well: 5 up");
  assert.deepEqual(errors, []);
});

// A real agent often catches up between two requests, so the test above can miss that moment.
test("the page says that its agent is catching up", async (t) => {
  const { socket, setStale } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  await shows(page, "#answer.good h1", "All is well: 1000 up");
  await page.click("nav >> text=Links");
  const ticks = page.locator("#data:not(.old) #links td.good");
  await ticks.first().waitFor();
  setStale("stalled");
  await shows(page, "#answer.idle", /^1000 up.*is catching up/);
  assert.equal(await ticks.count(), 0);
  await shows(page, "#old", "CATCHING UP");
  if (process.env.SHOTS) await audit(page, "catching-up");
  setStale(null);
  await ticks.first().waitFor();
  await shows(page, "#answer.good h1", "All is well: 1000 up");
  assert.deepEqual(errors, []);
});

test("the headers of a large matrix stay in sight", async (t) => {
  const { socket } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  await page.click("nav >> text=Links");
  const last = page.locator("#links tbody tr:last-child td:last-child");
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await last.scrollIntoViewIfNeeded();
    await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    for (const selector of ["thead th:last-child", "tbody tr:last-child th"]) {
      const isOnTop = await page.locator(`#links ${selector}`).evaluate((header) => {
        const { x, y, width, height } = header.getBoundingClientRect();
        return header.contains(document.elementFromPoint(x + width / 2, y + height / 2));
      });
      assert.ok(isOnTop, `${selector} at ${width} pixels`);
    }
  }
  if (process.env.SHOTS) await audit(page, "scrolled-links");
  assert.deepEqual(errors, []);
});

test("a host and its replacement are told apart", async (t) => {
  const a1 = await agent(t, "old-a1", ANY_PORT);
  const join = (name) => agent(t, name, ANY_PORT, "--seed", a1.addr);
  const [, old] = await Promise.all(["old-a2", "twin"].map(join));
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", a1.socket)));
  await shows(page, "h1", "All is well: 3 up");
  old.kill("SIGKILL");
  await shows(page, ".tile.bad", "twin");
  rmSync(`${dir}/twin`, { recursive: true });
  await join("twin");
  await shows(page, ".tile:not(.bad)", "twin (");
  const names = (await page.locator(".tile:has-text('twin') b").allTextContents()).sort();
  assert.equal(new Set(names).size, 2);
  const twins = async (selector) => {
    const all = await page.locator(selector, { hasText: "twin" }).allTextContents();
    assert.deepEqual([...new Set(all)].sort(), names);
  };
  await page.click("nav >> text=Timeline");
  await eventually(() => twins("#timeline a"));
  await audit(page, "twins");
  await page.click("nav >> text=Links");
  await eventually(() => twins("#links thead th"));
  await audit(page, "twins-links");
  assert.deepEqual(errors, []);
});

test("what is wrong now comes first, and Back finds its place", async (t) => {
  const { socket, find, set } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  const before = new Date(Date.now() - 90_000).toISOString();
  const host = { scope: "host", name: "host-7", subject: "host-7", ids: ["7".padStart(32, "0")] };
  const quiet = { since: before, last_seen: before, age_s: 90 };
  find({ ...host, ...quiet, label: null, kind: "flapping", title: "FLAPS" });
  for (const n of [8, 9]) set(n, "down");
  for (const n of [8, 9]) set(n, "up");
  for (let n = 100; n < 110; n++) set(n, "up");
  set(8, "away");
  set(9, "up", { link_fault: "not-heard" });
  set(10, "down");
  await shows(page, "#answer > article:first-of-type", "host-10 DOWN");
  await shows(page, "#answer > article:last-of-type", "host-7 FLAPS");
  assert.deepEqual(await page.locator("#latest li:has(.bad) a").allTextContents(), ["host-10"]);

  for (const [q, count] of [
    ["rack=r1", 40],
    ["rack=r10", 40],
    ["rack= host-99", 11],
  ]) {
    await page.fill("input", q);
    await eventually(async () => assert.equal(await page.locator(".tile").count(), count, q));
  }

  await page.click("#answer >> text=host-10");
  await shows(page, "#about-charts", "this host has no samples");
  await audit(page, "no-charts");
  await page.click("nav >> text=Members");
  const place = () =>
    page.evaluate(() => {
      const focused = document.activeElement;
      return { id: focused.id, top: focused.getBoundingClientRect().top, scrolled: scrollY };
    });
  for (const n of [990, 500, 700]) {
    const tile = page.locator(`[id="${String(n).padStart(32, "0")}"]`);
    await tile.focus();
    await page.evaluate(painted, [".tile", 1]);
    const left = await place();
    assert.ok(left.scrolled > 0);
    await page.keyboard.press("Enter");
    await shows(page, "#member h2", `host-${n}`);
    assert.equal((await place()).scrolled, 0);
    await page.goBack();
    await eventually(async () => {
      const { id, top } = await place();
      assert.ok(id === left.id && Math.abs(top - left.top) < 2, `${top} instead of ${left.top}`);
    });
  }
  assert.deepEqual(errors, []);
});

test("a time is true or named as a bound, and a maintenance ends an alarm", async (t) => {
  let a1 = await agent(t, "times-a1", ANY_PORT);
  mkdirSync(`${dir}/jobs`);
  writeFileSync(
    `${dir}/jobs/phi.toml`,
    `[services.dump]\nuser = "${userInfo().username}"\nevery = "24h"\ngrace = "1h"\n`,
  );
  const a2 = await agent(
    t,
    "times-a2",
    ANY_PORT,
    "--seed",
    a1.addr,
    "--config",
    `${dir}/jobs/phi.toml`,
  );
  await agent(t, "times-a3", ANY_PORT, "--seed", a1.addr);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", a1.socket)));
  const beat = (name, ...words) => start(t, "beat", name, "--socket", a2.socket, ...words);
  await shows(page, "h1", "All is well: 3 up");

  await beat("dump", "--", "true").ended;
  await page.click("nav >> text=Services");
  await shows(page, "#service-dump", "up: its last run succeeded; its times are on times-a2");
  await audit(page, "job-elsewhere");
  await page.click("nav >> text=Timeline");
  await shows(page, "#timeline li", /dump.*its last run succeeded$/);
  await page.click("nav >> text=Members");

  for (let crashes = 0; crashes < 3; crashes++) {
    const fault = `${dir}/fault-${crashes}`;
    const crash = beat(
      "api",
      "--",
      "sh",
      "-c",
      'until [ -e "$0" ]; do sleep 0.1; done; exit 1',
      fault,
    );
    await shows(page, ".tile", "api up");
    writeFileSync(fault, "");
    await crash.ended;
    await shows(page, ".tile", "api down, failed");
  }
  await shows(page, "#answer article", /api FLAPS.*this ends in .* unless it recurs/);
  await audit(page, "flaps");
  const metrics = async () => {
    const [response] = await once(get({ socketPath: a1.socket, path: "/metrics" }), "response");
    return text(response);
  };
  assert.match(await metrics(), /^phi_finding\{kind="flapping"/m);
  await beat("api", "--back-within", "1h").ended;
  await shows(page, "#answer.good", "In maintenance, without an alarm: times-a2/api FLAPS");
  assert.match(ask("--socket", a1.socket), /^All is well/);
  assert.doesNotMatch(await metrics(), /^phi_finding\{/m);
  await shows(page, "#answer", /api \(ends by [\d: -]+\)/);
  await audit(page, "flaps-in-maintenance");

  await beat("dump", "--", "false").ended;
  await shows(page, "#answer article h2", /SERVICE DOWN since [\d:]+ \(/);
  a1.kill("SIGSTOP");
  await page.reload();
  await page.locator("#old", { hasText: "NO AGENT" }).waitFor();
  // The request to the agent has not timed out yet, so the page has no data to show.
  assert.equal(await page.locator("#data").count(), 0);
  await audit(page, "reload-without-agent");
  a1.kill("SIGKILL");
  await a1.ended;
  a1 = await agent(t, "times-a1", a1.addr);
  await shows(page, "#answer article h2", /SERVICE DOWN since [\d:]+ or earlier \(at least/);
  await shows(page, "#answer", "perhaps much earlier");
  await audit(page, "bounds");
  await page.click(".tile:has-text('times-a2')");
  await shows(page, "#services li", /or earlier.*dump/);
  await audit(page, "bounds-member");
  assert.deepEqual(errors, []);
});

/**
 * Writes a record of 40 days with over 5,000 rows. 130 hosts restart `app` each day, `dead` has
 * been down for 28 days, and both instances of `pg` were out last night.
 */
function writeRecord(name) {
  const lines = [];
  const add = (hours, fields) =>
    lines.push({ at: new Date(Date.now() - hours * 3_600_000).toISOString(), ...fields });
  const out = (from, until, subject, fields) => {
    add(from, { ...subject, ...fields });
    if (until) add(until, { ...subject, state: "up" });
  };
  const silent = { state: "down", reason: "silent", why: "silent: host down, cut off or blocked" };
  const planned = { state: "planned", reason: "maintenance", why: "it is in maintenance" };
  const [db1, pg1, pg2] = [
    { host: "db1" },
    ...["db1", "db2"].map((host) => ({ host, services: ["pg"] })),
  ];
  const backup = { host: "web1", services: ["backup"] };
  add(960, { sight: "all", own: name });
  for (const subject of [db1, pg1, pg2, backup, { host: "dead" }])
    add(960, { ...subject, state: "up" });
  for (let number = 0; number < 130; number++) {
    const app = { host: `app${number}`, services: ["app"] };
    add(960, { ...app, state: "up" });
    for (let hours = 950 - number / 10; hours > 1; hours -= 24)
      out(hours, hours - 0.05, app, planned);
  }
  out(28 * 24, 0, { host: "dead" }, silent);
  for (const subject of [db1, pg1]) out(20, 18, subject, silent);
  out(18.5, 17, pg2, { state: "down", why: "its check failed" });
  add(15, { sight: "agent-lost" });
  add(12, { sight: "all", own: name });
  out(9, 8, db1, planned);
  out(3, 2.99, backup, { state: "down", why: HTML });
  add(0.001, { sight: "agent-stopped" });
  const texts = lines.sort((a, b) => a.at.localeCompare(b.at)).map((line) => JSON.stringify(line));
  mkdirSync(`${dir}/${name}`);
  writeFileSync(`${dir}/${name}/outages.jsonl`, `{"version":1}\n${texts.join("\n")}\n`);
  writeFileSync(`${dir}/${name}/outages-open.jsonl`, texts.at(-1));
}

test("past outages are bars from the whole record, and each leads to its rows", async (t) => {
  writeRecord("past");
  const past = await agent(t, "past", ANY_PORT);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", past.socket)));
  const bar = (who) => page.locator(`[id="bar-${who}"]`);
  /** Returns over how many of the 240 steps a kind of time stretches. */
  const width = (who, kind) =>
    bar(who)
      .locator(`.${kind} path`)
      .evaluate((path) => path.getBBox().width);

  await page.click("nav >> text=Outages");
  await shows(
    page,
    "#outages summary",
    /^\/pg85.\d\d to 97.\d\d %\d\soutage.*30\smin.*unplanned.*unknown/,
  );
  assert.match(await page.locator("#outages summary").first().textContent(), /^\/pg/);
  for (const [kind, steps] of Object.entries({ unplanned: 20, planned: 10 })) {
    assert.ok([steps, steps + 1].includes(await width("db1", kind)), kind);
  }
  await bar("db1").click();
  await shows(page, "#outages li", "db1: silent: host down, cut off or blocked; with pg");
  await bar("web1/backup").click();
  await shows(page, "#outages li", HTML);
  await shows(page, "#outages p", "past did not see 3 h");
  await audit(page, "outages");

  await page.click("#outages nav >> text=Month");
  await shows(page, "#outages summary", /^dead.*27\sdays\s2\d\sh\sunplanned/);
  assert.ok((await width("dead", "unplanned")) >= 224 && (await width("dead", "up")) <= 17);
  assert.ok((await width("/app", "unknown")) <= 7, "only the time that was not seen is unknown");
  await audit(page, "outages-month");
  await page.fill("#outages input", "app129");
  await page.waitForFunction(() => document.querySelectorAll("[id^=bar-]").length === 1);
  await bar("app129/app").click();
  await shows(page, "#outages li", "planned: it is in maintenance");

  past.kill("SIGKILL");
  await shows(page, "#old", "NO AGENT");
  await page.waitForResponse(/outages\?/);
  await shows(page, "#outages li", "planned: it is in maintenance");
  assert.equal(await page.locator("#refusal").count(), 0);
  assert.deepEqual(errors, []);
});

test("the axis of a new host begins with its record", async (t) => {
  const { socket } = await agent(t, "new", ANY_PORT);
  const url = await firstLine(start(t, "web", "--socket", socket));
  const { page } = await open(t, `${url}#view=outages&q=new`);
  await shows(page, "#bar-new", /^new100 %no\soutage · [\d.]+\ss\sup$/);
});

test("the buttons of the demo work", async (t) => {
  const demo = start(t, "demo", "--web");
  const { page, errors } = await open(t, await firstLine(demo));
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  await shows(page, "h1", "All is well: 5 up");
  // The button says Restart by the time of the second click.
  const first = await page
    .getByRole("button", { name: "Kill agent-4", exact: true })
    .elementHandle();
  await first.click();
  await shows(page, "#demo li", "agent-4 killed");
  await first.dispatchEvent("click", { detail: 2 });
  await shows(page, ".tile.bad", "agent-4");
  await shows(page, "#answer dd", "press Restart next to agent-4");
  await press("Pause agent-3/web");
  await shows(page, ".tile.doubt", "web down");
  await shows(page, "#answer dd", "press Resume next to agent-3/web");
  await shows(page, "#demo li", "agent-4 killed");
  await audit(page, "demo");
  await press("Kill agent-3/web");
  await press("Restart agent-3/web");
  await shows(page, ".tile.good", "web up");
  await press("Restart agent-4");
  await shows(page, "h1", "5 up");
  await page.click(".tile:has-text('agent-2')");
  await press("Pause agent-2");
  await shows(page, "#member h2", "DOWN");
  await shows(page, "#member dd", "press Resume next to agent-2");
  assert.doesNotMatch(await page.textContent("main"), /ssh /);
  await shows(page, "figure.wide", /highest [1-9]/);
  const accusers = (await page.textContent("dt:text('Who') + dd")).match(/agent-\d/g);
  for (const name of accusers) await shows(page, "tbody th", `${name} accuses`);
  await audit(page, "member");
  await press("Resume agent-2");
  await shows(page, "h1", "5 up");
  await press("Pause agent-1");
  await shows(page, "#old", /NO AGENT.*press Resume next to agent-1/);
  await page.reload();
  await shows(page, "#old", /NO AGENT.*press Resume next to agent-1/);
  await press("Resume agent-1");
  await shows(page, "#answer.good", "5 up");
  await press("Kill agent-1");
  await shows(page, "#old", /NO AGENT.*press Restart next to agent-1/);
  assert.doesNotMatch(await page.textContent("main"), /systemctl|\.sock|`/);
  await audit(page, "demo-without-agent");
  await press("Restart agent-1");
  await shows(page, "#answer.good", "5 up");
  assert.deepEqual(errors, []);
  demo.kill("SIGINT");
  assert.deepEqual(await demo.ended, [0, null]);
  await shows(page, "#old", "NO CONNECTION");
});

/** Starts the demo, and opens its page. */
async function openDemo(t) {
  const demo = start(t, "demo", "--web");
  const { page, errors } = await open(t, await firstLine(demo));
  /** Presses a button for each of these agents, and waits for the effect. */
  async function press(action, ...numbers) {
    const undo = { Kill: "Restart", Restart: "Kill", Pause: "Resume", Resume: "Pause" }[action];
    for (const number of numbers) {
      const button = (verb) =>
        page.getByRole("button", { name: `${verb} agent-${number}`, exact: true });
      await button(action).click();
      await button(undo).waitFor();
    }
  }
  await shows(page, "#answer.good", /5 up.*Services: 1 up/);
  return { page, errors, press };
}

test("no tab of the demo advises what its user cannot do", async (t) => {
  const { page, errors, press } = await openDemo(t);
  async function checkTabs() {
    for (const tab of ["Services", "Links", "Timeline", "Outages", "Members"]) {
      await page.click(`header nav >> text=${tab}`);
      await shows(page, "header [aria-current=page]", tab);
      assert.doesNotMatch(await page.textContent("main"), /systemctl|ssh |ping |phi [a-z]/, tab);
    }
  }
  await page.click("nav >> text=Outages");
  await shows(page, "#outages summary", "/web");
  await checkTabs();
  for (const [fault, repair] of [
    ["Pause", "Resume"],
    ["Kill", "Restart"],
  ]) {
    await press(fault, 1);
    await shows(page, "#old", "NO AGENT");
    await checkTabs();
    await press(repair, 1);
    await shows(page, "header", "live");
  }
  await press("Pause", 2, 3, 4, 5);
  await shows(page, "#answer article", /agent-1 CUT OFF.*Dopress Resume next to agent-2/);
  await checkTabs();
  await audit(page, "demo-cut-off");
  assert.deepEqual(errors, []);
});

test("each kind of problem has advice in the demo, even if that is to wait", async (t) => {
  const { page } = await openDemo(t);
  const { schemas } = openapi.components;
  const advice = (problem, killed) =>
    page.evaluate(
      async ([problem, killed]) => {
        const { problemAdvice } = await import("./demo.js");
        const processes = killed.map((name) => ({ name, state: "killed" }));
        return problemAdvice({ ...problem, advice: "ssh" }, processes).join("; ");
      },
      [problem, killed],
    );
  for (const problem of schemas.StatusProblem.properties.problem.enum) {
    for (const name of [null, "agent-4"]) {
      assert.match(await advice({ problem, name }, []), /^wait/, problem);
    }
    assert.match(await advice({ problem, name: "agent-4" }, ["agent-4"]), /^press/, problem);
  }
  assert.match(await advice({ problem: "stalling", name: "agent-4" }, ["agent-2"]), /^wait/);
  const service = { problem: "service-down", name: "agent-3", service: "web" };
  assert.match(await advice(service, ["agent-3", "agent-3/web"]), /agent-3, .*agent-3\/web/);
});

test("all is not well while restarted agents wait for a dead service", async (t) => {
  const { page, errors, press } = await openDemo(t);
  // The service is healthy, so the restart of its agent is no problem of the service.
  const alarms = await collect(page, "#answer article h2");
  await press("Kill", 3);
  await shows(page, "#answer.bad", "agent-3 DOWN");
  await press("Restart", 3);
  await shows(page, "#answer.good", /5 up.*Services: 1 up/);
  assert.doesNotMatch((await alarms()).join(), /SERVICE/);

  await press("Kill", 3, "3/web", 1, 2, 4, 5);
  await shows(page, "#old", "NO AGENT");
  const verdicts = await collect(page, "#answer.good");
  await press("Restart", 1, 2, 4, 5, 3);
  await shows(page, "#answer.idle", "Not known until the next heartbeat or check: agent-3/web");
  if (process.env.SHOTS) await audit(page, "demo-restarted");
  await shows(page, "#answer article", /SERVICE DOWN.*press Restart next to agent-3\/web/);
  assert.deepEqual(await verdicts(), []);
  await press("Restart", "3/web");
  await shows(page, "#answer.good", "Services: 1 up");
  assert.deepEqual(errors, []);
});

test("a dead rack and a broken link stand out among 1,000 members", async (t) => {
  const { socket, streams, set, find } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  await shows(page, "h1", "All is well: 1000 up");
  set(3, "up", { link_fault: "not-heard" });
  for (let n = 640; n < 680; n++) set(n, "down");
  find({
    kind: "lost",
    title: "IS LOST",
    values: ["r17"],
    what: "all 40 members with this label fell silent together",
  });
  await shows(page, "#answer article", /rack=r17 IS LOST.*host-640, .* and 35 more/);
  await shows(page, "h1", "2 problems");
  assert.equal(await page.textContent(".group h2"), "rack=r17 40 of 40 in trouble");
  assert.equal(await page.locator(".tile").count(), 1000);
  if (process.env.SHOTS) await audit(page, "large");
  await page.selectOption("select", "role");
  await shows(page, ".group h2", "role=web 14 of 333 in trouble");
  await page.click(".tile.doubt");
  await shows(page, "#member", "host-3 → host-0: BROKEN");
  assert.equal(streams.size, 1);
  assert.deepEqual(errors, []);
});

test("a lossy host and a split are named among 1,000 members", async (t) => {
  const { socket, find, set } = await mock(t);
  const { page, errors } = await open(t, await firstLine(start(t, "web", "--socket", socket)));
  set(9, "down");
  for (let n = 100; n < 120; n++) set(n, "up");
  for (let n = 0; n < 7; n++) set(50, "up");
  await shows(page, "#latest li", /host-9DOWN/);
  await shows(page, "#latest li", /host-50up.* \(the latest of 7 such events\)/);
  const host = { scope: "host", name: "host-7", subject: "host-7", ids: ["7".padStart(32, "0")] };
  const what = "20 % of what it sends is lost";
  find({ ...host, label: null, kind: "lossy", title: "LOSES PACKETS", what });
  await shows(page, ".tile.doubt", "host-7up, loses packets");
  const split = { scope: "pair", values: ["r1", "r2"], subject: "rack=r1 and rack=r2" };
  find({ ...split, kind: "cut", title: "CANNOT REACH EACH OTHER", advice: "run `mtr`" });
  await shows(page, "#answer dd code", "mtr");
  await shows(page, ".tile.doubt", "host-45up, cut from this host");
  await shows(page, ".tile.doubt", "host-20up, partly cut");
  await shows(page, "#answer > article:nth-of-type(3)", "host-9 DOWN");
  if (process.env.SHOTS) await audit(page, "large-findings");
  await page.click("#answer >> text=rack=r1 and rack=r2");
  await eventually(async () => assert.equal(await page.locator("#links td.bad").count(), 2));
  if (process.env.SHOTS) await audit(page, "large-links");
  assert.deepEqual(errors, []);
});
