import { connect } from "node:net";
import { OPERATION_NAMES } from "holdfast-protocol";
import { pino } from "pino";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { logIndex, term } from "../../src/base/ids.js";
import { Durations } from "../../src/server/listeners/index.js";
import { nodeClock } from "../../src/server/ports/index.js";
import type { Script } from "./fake-coordinator.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

let node: NodeUnderTest;
let shortened = 0;
beforeAll(async () => {
  // A timeout of a second is recognised by its delay, and passes at once.
  const clock = {
    ...nodeClock,
    after: (delayMs: number, callback: () => void) => {
      if (delayMs !== 1000 || node.coordinator.probeAnswer !== "never")
        return nodeClock.after(delayMs, callback);
      shortened += 1;
      return nodeClock.after(20, callback);
    },
  };
  const diskSyncs = new Durations([1, 10]);
  diskSyncs.add(5);
  node = await startNode({ clock, diskSyncs });
});
afterAll(() => node.stop());

describe("health", () => {
  test("is 200 while a leader is confirmed, 503 if none is, or not within a second", async () => {
    expect((await node.ask("GET", "/health")).status).toBe(200);
    for (const answer of [false, "never"] as const) {
      node.coordinator.probeAnswer = answer;
      const { status, json, headers } = await node.ask("GET", "/health");
      expect([status, json.error.code]).toEqual([503, "UNAVAILABLE"]);
      expect(headers["retry-after"]).toBe("1");
      expect((await node.ask("GET", "/readyz")).status).toBe(503);
    }
    expect(shortened).toBeGreaterThan(0);
    node.coordinator.probeAnswer = true;
  });

  test("is 503 while reads work but the leader accepts no writes from this node", async () => {
    node.coordinator.isBlocked = true;
    const answers = [await node.ask("GET", "/health"), await node.ask("GET", "/readyz")];
    node.coordinator.isBlocked = false;
    for (const { status, json } of answers)
      expect([status, json.error?.message]).toEqual([503, expect.stringContaining("writes")]);
  });

  test("and plain readiness ignore a missing link, unlike /readyz?linked=true", async () => {
    node.coordinator.unlinked = ["n2", "n3"];
    const paths = ["/health", "/readyz", "/readyz?linked=false", "/readyz?linked=true"];
    const answers = await Promise.all(paths.map(path => node.ask("GET", path)));
    node.coordinator.unlinked = [];
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 503]);
    expect(answers[3]?.json.error.message).toBe("the node has no link to n2, n3 yet");
    expect((await node.ask("GET", "/readyz?linked=true")).status).toBe(200);
  });

  test("is not readiness: a node that is still starting is not ready", async () => {
    expect((await node.ask("GET", "/readyz")).status).toBe(200);
    node.coordinator.state = "starting";
    expect((await node.ask("GET", "/health")).status).toBe(200);
    expect((await node.ask("GET", "/readyz")).status).toBe(503);
    node.coordinator.state = "ready";
  });
});

test("refusals before the coordinator count as errors of their operation, a stream as one call", async () => {
  const own = await startNode();
  own.coordinator.scripts["watch.start"] = call =>
    call.fail({ code: "OVERLOADED", message: "much" });
  const keyed = { body: "{}", headers: { "idempotency-key": "x".repeat(257) } };
  await own.ask("POST", "/v1/kv/get", { body: "{}" });
  await own.ask("POST", "/v1/kv/get", { body: "{" });
  await own.ask("POST", "/v1/lock/acquire", keyed);
  await own.ask("GET", "/v1/lock/inspect?nmae=a");
  await own.ask("PUT", "/v1/kv/a?prevRevision=x", { body: "x" });
  await own.ask("GET", "/v1/watch?kye=a");
  await own.ask("GET", "/v1/watch?key=a");
  await own.ask("POST", "/v1/lock/grab", { body: "{}" });
  const socket = new WebSocket(`ws://127.0.0.1:${own.port}/v1/ws`, "holdfast.v1.json");
  const requests = [{ id: 1, op: "lease.get", params: {} }];
  let answers = 0;
  socket.on("open", () => socket.send(JSON.stringify([{ hello: { v: 1 } }, ...requests])));
  socket.on("message", data => {
    answers += JSON.parse(String(data)).length;
  });
  await expect.poll(() => answers).toBe(2);
  socket.terminate();
  const { text } = await own.ask("GET", "/metrics");
  const errors = text.matchAll(/^holdfast_operation_errors_total\{operation="(.*)"\} (\d+)$/gm);
  expect(Object.fromEntries([...errors].map(([, name, count]) => [name, Number(count)]))).toEqual({
    "kv.get": 2,
    "kv.put": 1,
    "lease.get": 1,
    "lock.acquire": 1,
    "lock.inspect": 1,
    "watch.start": 2,
  });
  await own.stop();
});

test("a GET with a body is refused, but not on the paths of etcd, which ignores it", async () => {
  const ask = (path: string) => node.ask("GET", path, { body: "{}" });
  expect((await ask("/v1/kv/a")).status).toBe(400);
  expect((await ask("/version")).status).toBe(200);
});

test("a HEAD is answered wherever a finite GET is, without the body", async () => {
  const paths = ["/health", "/readyz", "/metrics", "/version", "/v1/openapi.json"];
  for (const path of [...paths, "/v1/kv?prefix=a", "/v1/cluster/status", "/v1/kv/a"]) {
    const { status, text } = await node.ask("HEAD", path);
    expect([path, status, text]).toEqual([path, 200, ""]);
  }
  node.coordinator.probeAnswer = false;
  expect((await node.ask("HEAD", "/health")).status).toBe(503);
  node.coordinator.probeAnswer = true;
  expect((await node.ask("HEAD", "/v1/watch?key=a")).headers["allow"]).toBe("GET");
});

describe("a method that a path does not support", () => {
  test("is 405 with the supported ones, also for keys", async () => {
    const key = "GET, HEAD, PUT, DELETE";
    for (const [method, path, allow] of [
      ["PATCH", "/v1/kv/greeting", key],
      ["OPTIONS", "/v1/kv/a/b", key],
      ["PATCH", "/v1/kv/-", key],
      ["PATCH", "/v1/kv/orders/", "GET, HEAD, PUT, POST, DELETE"],
      ["PATCH", "/v1/kv", "GET, HEAD, DELETE"],
      ["DELETE", "/v1/lock/acquire", "POST"],
      ["POST", "/version", "GET, HEAD"],
    ] as const) {
      const { status, headers, json } = await node.ask(method, path);
      expect([path, status, headers["allow"]]).toEqual([path, 405, allow]);
      expect(json.error.code).toBe("METHOD_NOT_ALLOWED");
    }
  });

  test("has an explanation of how to write a key, for a POST to a key", async () => {
    const one = await node.ask("POST", "/v1/kv/foo", { body: "x" });
    expect([one.status, one.json.error.code]).toEqual([404, "UNKNOWN_OPERATION"]);
    const deep = await node.ask("POST", "/v1/kv/a/b", { body: "x" });
    expect([deep.status, deep.json.error.code]).toEqual([405, "METHOD_NOT_ALLOWED"]);
    for (const { json } of [one, deep])
      expect(json.error.message).toMatch(/PUT writes the key, and POST appends .* slash/);
  });
});

test("/version has the versions of the node and the protocol", async () => {
  expect((await node.ask("GET", "/version")).json).toEqual({
    version: "0.0.0-test",
    protocol: 1,
    clusterId: "00c0ffee00c0ffee",
    nodeId: "a1",
    name: "one",
    instance: expect.stringMatching(/^[0-9a-f-]{36}$/),
    etcdserver: "3.6.0",
    etcdcluster: "3.6.0",
  });
});

test("/metrics has the process, the node's counters, and a histogram for each operation", async () => {
  await node.ask("GET", "/v1/lock/inspect?name=a");
  const { text, headers } = await node.ask("GET", "/metrics");
  expect(String(headers["content-type"])).toContain("text/plain");
  expect(text).toContain("process_cpu_seconds_total");
  expect(text).toContain("holdfast_applied_commands 5\n");
  expect(text).toContain("holdfast_term 3\n");
  expect(text).toMatch(/duration_seconds_bucket\{operation="lock.inspect",le="\+Inf"\} 1\n/);
  expect(text).toMatch(/duration_seconds_count\{operation="lock.inspect"\} 1\n/);
  const names = [...text.matchAll(/^# TYPE (\S+)/gm)].map(match => match[1]);
  expect(new Set(names).size).toBe(names.length);
});

test("/metrics has how long locks were waited for and held, by the first segment of their names", async () => {
  const tally = (counts: number[], sumMs: number) => ({ boundsMs: [10, 1000], counts, sumMs });
  node.coordinator.lineTallies = [
    {
      group: 'a"b',
      waited: tally([2, 1, 1], 4500),
      held: tally([0, 0, 0], 0),
      ends: new Map([["expired", 2]]),
    },
    {
      group: null,
      waited: tally([0, 0, 0], 0),
      held: tally([1, 0, 0], 5),
      ends: new Map(),
    },
  ];
  const { text } = await node.ask("GET", "/metrics");
  const said = text.split("\n").filter(line => line.startsWith("holdfast_lock_"));
  expect(said).toEqual([
    'holdfast_lock_wait_seconds_bucket{prefix="a\\"b",le="0.01"} 2',
    'holdfast_lock_wait_seconds_bucket{prefix="a\\"b",le="1"} 3',
    'holdfast_lock_wait_seconds_bucket{prefix="a\\"b",le="+Inf"} 4',
    'holdfast_lock_wait_seconds_sum{prefix="a\\"b"} 4.5',
    'holdfast_lock_wait_seconds_count{prefix="a\\"b"} 4',
    'holdfast_lock_hold_seconds_bucket{prefix="",le="0.01"} 1',
    'holdfast_lock_hold_seconds_bucket{prefix="",le="1"} 1',
    'holdfast_lock_hold_seconds_bucket{prefix="",le="+Inf"} 1',
    'holdfast_lock_hold_seconds_sum{prefix=""} 0.005',
    'holdfast_lock_hold_seconds_count{prefix=""} 1',
    'holdfast_lock_ends_total{prefix="a\\"b",reason="expired"} 2',
    'holdfast_lock_ends_total{prefix="",reason="expired"} 0',
  ]);
});

test("/metrics has the items of each work queue, and how long the next one has waited", async () => {
  const settings = {
    maxAttempts: 1,
    retryMs: 0,
    retryMaxMs: 0,
    maxClaimed: 0,
    maxRunMs: 0,
    maxItems: 1,
    blockOnDead: false,
    paused: false,
  };
  const counts = { ready: 2, blocked: 1, delayed: 0, claimed: 3, dead: 4 };
  node.coordinator.workQueues = [
    { name: "mails", settings, ...counts, claimable: 1, waitingMs: 1_500, blockedGroups: 2 },
  ];
  const { text } = await node.ask("GET", "/metrics");
  expect(text.split("\n").filter(line => line.startsWith("holdfast_queue_"))).toEqual([
    'holdfast_queue_items{queue="mails",state="ready"} 2',
    'holdfast_queue_items{queue="mails",state="blocked"} 1',
    'holdfast_queue_items{queue="mails",state="delayed"} 0',
    'holdfast_queue_items{queue="mails",state="claimed"} 3',
    'holdfast_queue_items{queue="mails",state="dead"} 4',
    'holdfast_queue_claimable_items{queue="mails"} 1',
    'holdfast_queue_waiting_seconds{queue="mails"} 1.5',
    'holdfast_queue_blocked_groups{queue="mails"} 2',
    'holdfast_queue_wait_accepted{queue="mails"} 0',
    'holdfast_queue_attempts_total{queue="mails",outcome="done"} 7',
    'holdfast_queue_attempts_total{queue="mails",outcome="failed"} 5',
    'holdfast_queue_attempts_total{queue="mails",outcome="dead"} 4',
  ]);
  const priorities = { high: { ...counts, waitingMs: 500 }, normal: counts, low: counts };
  node.coordinator.workQueues = [
    { name: "a", settings: { ...settings, keepDeadMs: 600_000 }, ...counts, priorities },
    { name: "b", settings, ...counts, expired: 6 },
  ];
  expect((await node.ask("GET", "/metrics")).text.split("\n")).toEqual(
    expect.arrayContaining([
      'holdfast_queue_priority_items{queue="a",priority="low",state="ready"} 2',
      'holdfast_queue_priority_waiting_seconds{queue="a",priority="high"} 0.5',
      'holdfast_queue_expired_items_total{queue="a"} 0',
      'holdfast_queue_expired_items_total{queue="b"} 6',
    ]),
  );
  const names = ["%E9", "\u00e9", "\u00c3\u00a9"];
  node.coordinator.workQueues = names.map(name => ({ name, settings, ...counts }));
  const labels = (await node.ask("GET", "/metrics")).text.matchAll(/^holdfast_queue_waiting.*/gm);
  expect([...labels].map(([line]) => line)).toEqual([
    'holdfast_queue_waiting_seconds{queue="%E9"} 0',
    'holdfast_queue_waiting_seconds{queue="%E9",encoded="true"} 0',
    'holdfast_queue_waiting_seconds{queue="\u00e9"} 0',
  ]);
});

test("/metrics names jobs and their problems", async () => {
  const times = { requested: 4, lastSuccessMs: 5_000, nextRunMs: 60_000, lastDurationMs: null };
  node.coordinator.jobs = {
    defined: 1,
    jobs: [{ name: "report", totals: { done: 3 }, isPaused: false, workers: 2, ...times }],
    findings: [{ name: "backup", code: "run-failed" }],
  };
  const { text } = await node.ask("GET", "/metrics");
  expect(text.split("\n").filter(line => line.startsWith("holdfast_job"))).toEqual([
    "holdfast_jobs_defined 1",
    'holdfast_job_last_success_timestamp_seconds{name="report"} 5',
    'holdfast_job_next_run_timestamp_seconds{name="report"} 60',
    'holdfast_job_workers{name="report"} 2',
    'holdfast_job_paused{name="report"} 0',
    'holdfast_job_requested_times{name="report"} 4',
    'holdfast_job_runs_total{name="report",outcome="done"} 3',
    'holdfast_job_finding{name="backup",code="run-failed"} 1',
  ]);
});

/** As etcd 3.4 to 3.6 have them: the alerts of its mixin and of Helm charts use these. */
test("/metrics has what alerts and dashboards for etcd ask for", async () => {
  const { coordinator } = node;
  const own = coordinator.status;
  const now = { ...own.call(coordinator), appliedIndex: logIndex(6) };
  const counters = {
    proposals_pending: 2,
    proposals_unknown_total: 3,
    state_state_bytes: 400,
    state_max_state_bytes: 5_000,
  };
  const shown = async (more: object): Promise<Record<string, string>> => {
    coordinator.status = () => ({ ...now, counters, ...more });
    const { text } = await node.ask("GET", "/metrics");
    return Object.fromEntries(
      [...text.matchAll(/^(?:# TYPE )?(etcd_\w+) (\w+)$/gm)].map(
        ([line, name = "", value = ""]) => [line.startsWith("#") ? `type of ${name}` : name, value],
      ),
    );
  };
  const first = await shown({ term: term(4) });
  expect(first).toMatchObject({
    etcd_server_has_leader: "1",
    etcd_server_is_leader: "1",
    "type of etcd_server_leader_changes_seen_total": "counter",
    etcd_server_proposals_committed_total: "7",
    etcd_server_proposals_applied_total: "6",
    "type of etcd_server_proposals_applied_total": "gauge",
    etcd_server_proposals_pending: "2",
    etcd_server_proposals_failed_total: "3",
    etcd_mvcc_db_total_size_in_bytes: "400",
    etcd_server_quota_backend_bytes: "5000",
  });
  const changes = "etcd_server_leader_changes_seen_total";
  const seen = Number(first[changes]);
  expect(seen).toBeGreaterThanOrEqual(1);
  const electing = await shown({ term: term(6), leader: null });
  expect(electing).toMatchObject({ etcd_server_has_leader: "0", [changes]: String(seen) });
  expect(await shown({ term: term(6) })).toMatchObject({ [changes]: String(seen + 2) });
  const { text } = await node.ask("GET", "/metrics");
  expect(text).toContain('\netcd_disk_wal_fsync_duration_seconds_bucket{le="0.01"} 1\n');
  expect(text).toContain("\netcd_disk_wal_fsync_duration_seconds_count 1\n");
  coordinator.status = own;
});

test("/metrics has a separate label for each prefix, text or not", async () => {
  const one = { boundsMs: [10], counts: [1, 0], sumMs: 1 };
  const groups = ["\u00c3\u00a9", "\u00e9", "%E9", "", null];
  node.coordinator.lineTallies = groups.map(group => ({
    group,
    waited: one,
    held: one,
    ends: new Map(),
  }));
  const { text } = await node.ask("GET", "/metrics");
  const labels = [...text.matchAll(/^holdfast_lock_wait_seconds_count\{(.*)\}/gm)].map(
    ([, l]) => l,
  );
  expect(labels).toEqual([
    'prefix="é"',
    'prefix="/%E9"',
    'prefix="%E9"',
    'prefix="/"',
    'prefix=""',
  ]);
});

test("/metrics has an event-loop lag without the sampling interval", async () => {
  const lag = async (what: string) => {
    const { text } = await node.ask("GET", "/metrics");
    return Number(new RegExp(`^nodejs_eventloop_lag_${what}_seconds (.*)$`, "m").exec(text)?.[1]);
  };
  // The metric is reset by each read: wait until Node has sampled a few times since the last.
  await expect.poll(() => lag("p50"), { interval: 350, timeout: 15_000 }).toBeLessThan(0.05);
  for (const what of ["min", "mean", "max"]) expect(await lag(what)).toBeLessThan(10);
});

describe("the OpenAPI document", () => {
  test("has every operation, and no broken reference", async () => {
    const { json } = await node.ask("GET", "/v1/openapi.json");
    expect(json.openapi).toBe("3.1.0");
    for (const name of OPERATION_NAMES) {
      const operation = json.paths[`/v1/${name.replace(".", "/")}`].post;
      expect(operation.operationId).toBe(name);
      expect(Object.keys(operation.responses)).toEqual(
        expect.arrayContaining(["200", "400", "503"]),
      );
    }
    for (const path of ["/v1/kv/{key}", "/v1/kv", "/v1/watch", "/health", "/metrics"])
      expect(Object.keys(json.paths)).toContain(path);
    const references = [...JSON.stringify(json).matchAll(/"\$ref":"([^"]+)"/g)];
    expect(references.length).toBeGreaterThan(50);
    for (const [, reference] of references) expect(resolve(json, String(reference))).toBeDefined();
    expect(JSON.stringify(json)).not.toContain("x-holdfast");
  });

  test("offers the path of a namespace, and only that path if it is fetched there", async () => {
    const at = async (path: string) => (await node.ask("GET", `${path}/v1/openapi.json`)).json;
    for (const path of ["/ns/staging/billing", "/ns/other"]) {
      const { servers, paths } = await at(path);
      expect(servers).toMatchObject([{ url: path }]);
      const others = Object.keys(paths).filter(one => !one.startsWith("/v1/"));
      for (const one of others) expect((await node.ask("GET", path + one)).status, one).toBe(200);
    }
    const { servers, paths } = await at("");
    expect(servers).toMatchObject([
      { url: "/" },
      { url: "/ns/{namespace}", variables: { namespace: { default: "example" } } },
    ]);
    expect(paths).toHaveProperty(["/metrics"]);
  });

  test("offers an Idempotency-Key where responses are stored, which those of member changes are not", async () => {
    const { json } = await node.ask("GET", "/v1/openapi.json");
    const keyed = OPERATION_NAMES.filter(name => {
      const { parameters } = json.paths[`/v1/${name.replace(".", "/")}`].post;
      return (parameters as { name: string }[] | undefined)?.[0]?.name === "Idempotency-Key";
    });
    expect(keyed).toContain("kv.put");
    expect(keyed.filter(name => name.startsWith("cluster."))).toEqual([]);
    const { get, post } = json.paths["/v1/cluster/remove"];
    expect(get).toBeUndefined();
    expect(post.responses["409"].description).toBe("WOULD_LOSE_QUORUM, LAST_VOTER, CHANGE_PENDING");
    expect(post.responses["504"].description).toBe("OUTCOME_UNKNOWN");
  });

  test("has the parameters and errors of the keyspace's paths", async () => {
    const { paths } = (await node.ask("GET", "/v1/openapi.json")).json;
    const names = (operation: { parameters: { name: string }[] }) =>
      operation.parameters.map(({ name }) => name);
    const { put, get, delete: remove } = paths["/v1/kv/{key}"];
    const range = paths["/v1/kv"];
    for (const write of [put, remove, paths["/v1/kv/{prefix}/"].post, range.delete]) {
      expect(names(write)).toContain("Idempotency-Key");
      expect(Object.keys(write.responses)).toEqual(
        expect.arrayContaining(["400", "403", "409", "413", "422", "429", "503", "504"]),
      );
    }
    expect(names(get)).toContain("If-None-Match");
    expect(get.responses["404"].description).toContain("NO_SUCH_KEY");
    expect(put.responses["412"].description).toBe("CONDITION_FAILED");
    for (const read of [get, range.get, paths["/v1/watch"].get])
      expect(Object.keys(read.responses)).toEqual(expect.arrayContaining(["200", "400", "503"]));
    for (const path of ["/health", "/readyz"])
      expect(paths[path].get.responses["503"].description).toContain("UNAVAILABLE");
    const { responses } = paths["/v1/kv/put"].post;
    expect(responses["400"].description).toContain("INVALID_JSON");
    expect(responses["413"].description).toContain("BODY_TOO_LARGE");
  });

  test("has one operationId for each operation, and bytes also in base64", async () => {
    const { json } = await node.ask("GET", "/v1/openapi.json");
    const ids = Object.values(json.paths as Record<string, object>).flatMap(path =>
      Object.values(path).map(operation => (operation as { operationId: string }).operationId),
    );
    expect(new Set(ids).size).toBe(ids.length);
    const put = json.components.schemas["kv.put.params"];
    expect(put.properties.valueBase64).toEqual({ type: "string", contentEncoding: "base64" });
    expect(put.required).toEqual([]);
  });
});

function resolve(document: unknown, reference: string): unknown {
  let at = document;
  for (const part of reference.replace("#/", "").split("/"))
    at = (at as Record<string, unknown> | undefined)?.[part];
  return at;
}

/** Sends bytes over a plain socket and returns everything that arrives until the node closes it. */
async function unaryCalls(bytes: string, port = node.port): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    const socket = connect(port, "127.0.0.1", () => socket.write(bytes, "latin1"));
    socket.on("data", chunk => {
      text += chunk.toString("latin1");
    });
    socket.on("close", () => resolve(text));
    socket.on("error", reject);
  });
}

describe("invalid HTTP", () => {
  test("gets a named error, and the connection is closed", async () => {
    const garbage = await unaryCalls("\u0016\u0003\u0001\u0002\u0000\r\n\r\n");
    expect(garbage).toMatch(/^HTTP\/1.1 400 [\s\S]*INVALID_REQUEST/);
    const header = await unaryCalls(
      `GET / HTTP/1.1\r\nhost: a\r\nx: ${"x".repeat(20_000)}\r\n\r\n`,
    );
    expect(header).toMatch(/^HTTP\/1.1 431 [\s\S]*HEADERS_TOO_LARGE/);
    const upgrade = await unaryCalls(
      "GET /version HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
    );
    expect(upgrade).toMatch(/^HTTP\/1.1 400 [\s\S]*INVALID_REQUEST[\s\S]*use \/v1\/ws/);
    const encoded = await node.ask("PUT", "/v1/kv/a", {
      body: "x",
      headers: { "content-encoding": "gzip" },
    });
    expect(encoded.json.error.code).toBe("INVALID_REQUEST");
    expect((await node.ask("GET", "/%zz")).json.error.code).toBe("INVALID_REQUEST");
  });

  const STARTS = ["", "GET / HT", "PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n"];
  const UNFINISHED = "PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 10\r\n\r\nabc";
  const HALF_SENT = [...Array.from({ length: 200 }, (_, at) => STARTS[at % 3] ?? ""), UNFINISHED];

  test("does not keep others from being served while it is half sent", async () => {
    const own = await startNode();
    const sockets = HALF_SENT.map(() => connect(own.port, "127.0.0.1"));
    await Promise.all(
      sockets.map((socket, at) => new Promise(sent => socket.write(HALF_SENT[at] ?? "", sent))),
    );
    expect((await own.ask("GET", "/version")).status).toBe(200);
    for (const socket of sockets) socket.destroy();
    await own.stop();
  });

  // On a busy machine, such short limits also close connections that are in order. No other
  // request may therefore use this node, and a connection that it has not read may be reset.
  test("does not keep a connection open past the time limits", async () => {
    const times = { headersTimeoutMs: 300, requestTimeoutMs: 600, sweepEveryMs: 50 };
    const impatient = await startNode({ times });
    const unlessReset = (error: NodeJS.ErrnoException) =>
      error.code === "ECONNRESET" ? "" : error.message;
    const answers = await Promise.all(
      HALF_SENT.map(bytes => unaryCalls(bytes, impatient.port).catch(unlessReset)),
    );
    await impatient.stop();
    expect(answers.filter(text => text !== "" && !/REQUEST_TIMEOUT/.test(text))).toEqual([]);
  });
});

test("a bug of the node is answered without a trace of its code", async () => {
  node.coordinator.scripts["lock.list"] = () => {
    throw new TypeError("secret of src/replica");
  };
  const { status, json, text } = await node.ask("GET", "/v1/lock/list");
  expect([status, json.error.code, json.error.outcome]).toEqual([500, "INTERNAL", "unknown"]);
  expect(text).not.toMatch(/secret|\.ts|at /);
});

test("a URL in absolute form leads to the same resource, also for a key", async () => {
  const host = "host: localhost\r\nconnection: close";
  const version = await unaryCalls(`GET http://localhost:99/version HTTP/1.1\r\n${host}\r\n\r\n`);
  expect(version).toMatch(/^HTTP\/1.1 200 /);
  const withBody = `GET http://localhost:99/v1/kv/a HTTP/1.1\r\n${host}\r\ncontent-length: 2`;
  expect(await unaryCalls(`${withBody}\r\n\r\n{}`)).toMatch(/^HTTP\/1.1 400 /);
  const put = "PUT http://node.example/v1/kv/a/%FF?prevExist=false HTTP/1.1";
  const written = await unaryCalls(`${put}\r\n${host}\r\ncontent-length: 1\r\n\r\nx`);
  expect(written).toMatch(/^HTTP\/1.1 20/);
  expect(node.coordinator.lastCall.params).toEqual({
    key: "a/\u00ff",
    value: "x",
    prevExist: false,
  });
});

test("a body that is too large is refused before it is sent, if the client waits for a 100", async () => {
  const put = (bytes: number) =>
    `PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\nexpect: 100-continue\r\ncontent-length: ${bytes}\r\n`;
  const large = await unaryCalls(`${put(3_000_000)}\r\n`);
  expect(large).toMatch(/^HTTP\/1.1 413 [\s\S]*BODY_TOO_LARGE/);
  const small = await unaryCalls(`${put(1)}connection: close\r\n\r\nx`);
  expect(small).toMatch(/^HTTP\/1.1 100 Continue\r\n\r\nHTTP\/1.1 20/);
});

/** A request that offers HTTP/2, and has a body. */
const OFFER =
  "PUT /v1/kv/a%20b HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade, HTTP2-Settings\r\n" +
  "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\nContent-Length: 2\r\n\r\n\u00e9x";
const OFFERED = { key: "a b", value: "\u00e9x" };
const VERSION = "GET /version HTTP/1.1\r\nHost: localhost\r\n";
const statusesIn = (answers: string): (string | undefined)[] =>
  [...answers.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => status);

const created: Script = call => call.succeed({ key: "a", revision: 9, created: true });

test("an upgrade to HTTP/2 is ignored, and the request answered with its body", async () => {
  const own = await startNode();
  own.coordinator.scripts["kv.put"] = created;
  // Each is sent when the one before it was answered, as curl and Java's HttpClient do.
  const requests = [OFFER, OFFER, `${VERSION}Connection: close\r\n\r\n`];
  let answers = "";
  const caller = connect(own.port, "127.0.0.1");
  const sendNext = () => caller.write(requests.shift() ?? "", "latin1");
  sendNext();
  caller.on("data", data => {
    answers += data.toString("latin1");
    if (statusesIn(answers).length + requests.length === 3) sendNext();
  });
  await new Promise(resolve => caller.once("close", resolve));
  await own.stop();
  expect(statusesIn(answers)).toEqual(["201", "201", "200"]);
  expect(own.coordinator.calls.map(({ params }) => params)).toEqual([OFFERED, OFFERED]);
});

// From version 25 on Node loses what is sent behind such a request before its response.
test.skipIf(Number.parseInt(process.versions.node, 10) >= 25).each([
  ["", 0, 0],
  [" while the node is busy", 3, 0],
  [" and those before it, which are queued", 0, 40],
])("so are the requests that are sent behind it at once%s", async (_, busyMs, earlier) => {
  let nowMs = 0;
  const clock = { ...nodeClock, monotonicMs: () => (nowMs += busyMs) };
  const own = await startNode({ clock });
  own.coordinator.scripts["kv.put"] = created;
  const last = `${VERSION}Connection: close\r\n\r\n`;
  const requests = `${VERSION}\r\n`.repeat(earlier) + OFFER + OFFER + last;
  const answers = await unaryCalls(requests, own.port);
  await own.stop();
  expect(statusesIn(answers)).toEqual([...Array(earlier).fill("200"), "201", "201", "200"]);
  expect(own.coordinator.calls.map(({ params }) => params)).toEqual([OFFERED, OFFERED]);
});

test("a client that disconnects within its body is not logged as a bug", async () => {
  const lines: string[] = [];
  const logger = pino({ level: "error" }, { write: line => void lines.push(line) });
  const lone = await startNode({ logger });
  const caller = connect(lone.port, "127.0.0.1");
  caller.write("PUT /v1/kv/a HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: 100\r\n\r\nhalf");
  caller.destroySoon();
  await new Promise(resolve => caller.once("close", resolve));
  // This call comes after that one.
  expect((await lone.ask("GET", "/version")).status).toBe(200);
  await lone.stop();
  expect(lines).toEqual([]);
});

test.each([
  ["an Expect that cannot be met", { expect: "202-else", host: "127.0.0.1" }],
  ["a request that names no Host", { connection: "close" }],
])("%s is refused by the error table", async (_what, headers) => {
  const caller = connect(node.port, "127.0.0.1");
  let answer = "";
  caller.on("data", data => {
    answer += String(data);
  });
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  caller.write(`GET /version HTTP/1.1\r\n${lines.join("")}\r\n`);
  await new Promise(resolve => caller.once("close", resolve));
  expect(answer).toMatch(/^HTTP\/1\.1 400 /);
  const body = JSON.parse(answer.slice(answer.indexOf("\r\n\r\n") + 4));
  expect(body).toMatchObject({ error: { code: "INVALID_REQUEST" } });
});
