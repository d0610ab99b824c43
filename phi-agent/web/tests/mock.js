// A local socket with 1,000 members in 25 racks. Its documents are copies from one real agent.

import { once } from "node:events";
import { createServer, get } from "node:http";
import { json } from "node:stream/consumers";
import { agent, dir } from "./harness.js";

export async function mock(t) {
  const real = await agent(t, "host-0", "127.0.0.1:0");
  const read = async (path) =>
    json((await once(get({ socketPath: real.socket, path }), "response"))[0]);
  const [own, list, past] = await Promise.all(["/v1/self", "/v1/members", "/v1/history"].map(read));
  const services = await read("/v1/services");
  const members = Array.from({ length: 1000 }, (_, n) => ({
    ...list.members[0],
    name: `host-${n}`,
    id: String(n).padStart(32, "0"),
    is_self: n === 0,
    addr: `127.0.0.1:${20000 + n}`,
    labels: { rack: `r${Math.floor(n / 40) + 1}`, role: ["db", "web", "cache"][n % 3] },
    ...(n > 0 && n < 5 && { observed: true, phi: 0.1, rtt_s: 0.0004 }),
  }));
  const streams = new Set();
  const setStale = (why) => (list.stale = why);
  setStale(null);
  let [seq, events] = [0, []];

  const findings = [];
  function find(fields) {
    const [time, subject] = [new Date().toISOString(), `rack=${fields.values?.[0]}`];
    const place = { scope: "label", subject, label: "rack", values: [], ids: [], bad: 40, of: 40 };
    const times = { since: time, last_seen: time, age_s: 3, over: false };
    findings.push({ ...place, ...times, what: "see the links", advice: "look", ...fields });
  }
  function matrix() {
    const groups = Array.from({ length: 25 }, (_, n) => ({
      value: `r${n + 1}`,
      members: 40,
      unheard: 0,
    }));
    const isSplit = findings.some((it) => it.kind === "cut");
    const cell = (from, to) => {
      const cut = isSplit && from + to === 1 ? 6 : 0;
      return { from, to, links: 6, cut, lossy: 0, slow: 0, rtt_s: cut ? null : 0.0004 };
    };
    const cells = groups.flatMap((_, from) => groups.map((_, to) => cell(from, to)));
    return { label: "rack", groups, cells };
  }

  const server = createServer((request, response) => {
    const path = request.url.split("?")[0];
    if (path === "/v1/events") {
      streams.add(response.on("close", () => streams.delete(response)));
      return response.write('{"event":"keep-alive"}\n');
    }
    if (path === "/v1/service-events") return response.write('{"event":"keep-alive"}\n');
    if (path === "/v1/findings") return response.end(JSON.stringify({ seq, findings, events: [] }));
    if (path === "/v1/services") return response.end(JSON.stringify(services));
    if (path === "/v1/links") return response.end(JSON.stringify({ matrices: [matrix()] }));
    const document =
      { "/v1/self": own, "/v1/members": { ...list, members }, "/v1/history": { ...past, events } }[
        path
      ] ?? members.find(({ id }) => path === `/v1/members/${id}`);
    list.as_of_ns = String(process.hrtime.bigint());
    const majority = {
      present: members.filter((it) => it.state === "up").length,
      known: 1000,
      held: true,
    };
    response.statusCode = document ? 200 : 404;
    response.end(
      JSON.stringify(document ? { ...document, seq, majority, standing_age_s: 600 } : notFound),
    );
  });
  const notFound = await read("/none");
  const socket = `${dir}/mock.sock`;
  await once(server.listen(socket), "listening");
  t.after(() => server.close().closeAllConnections());

  const healthy = [...members];
  function set(n, state, fields = {}) {
    const time = new Date().toISOString();
    const why = {
      reason: "silent",
      accused_by: ["host-1", "host-2", "host-3"],
      observers: 4,
      confirmed: true,
      host_answers: false,
      since: time,
      state_age_s: 3,
    };
    members[n] = { ...healthy[n], state, ...(state !== "up" && why), ...fields };
    const event = {
      ...members[n],
      event: state,
      seq: ++seq,
      time,
      mono_ns: list.as_of_ns,
      state_age_s: null,
    };
    events = [...events.slice(-299), event];
    streams.forEach((stream) => stream.write(`${JSON.stringify(event)}\n`));
  }
  return { socket, streams, set, setStale, find };
}
