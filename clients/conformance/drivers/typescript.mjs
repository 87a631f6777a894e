// The driver for the TypeScript client. It reads commands and reports results as JSON lines.
import { createInterface } from "node:readline";
import {
  barrier,
  connect,
  HandOverAsked,
  LockLostError,
  latch,
  RunStoppedError,
  StuckError,
} from "holdfast-client";

/** @type {Map<string, import("holdfast-client").Client>} */
const clients = new Map();
/** The result and the abort controller of each command, by name. */
const results = new Map();
const controllers = new Map();
const sessions = new Map();
/** For each command, the callbacks that end its functions in progress, oldest first. */
const runs = new Map();
const latestGrants = new Map();
const registrations = new Map();

const tell = (of, what) => process.stdout.write(`${JSON.stringify({ of, ...what })}\n`);
const limits = ({ timeoutMs }) => (timeoutMs === undefined ? {} : { timeoutMs });
const waiting = ({ waitMs }) => (waitMs === undefined ? {} : { waitMs });
const scheduleOf = ({ client, job, cron, everyMs, tz, overlap, onAbandon, ...more }) => {
  const described = { description: more.description, private: more.private };
  const options = { cron, every: everyMs, tz, overlap, onAbandon, ...described };
  return clients.get(client).schedule(job, options);
};
const dateOf = ms => (ms === undefined ? undefined : new Date(ms));

const TRIES = {
  push: item => item.ack({ also: [{ push: { name: "next", value: "1" } }] }),
  fail: held => ("nack" in held ? held.nack({ error: "tried" }) : held.fail("tried")),
};

/** Returns the function that `guard`, `lead`, `consume`, `work` and `own` pass to the client. */
function functionOf({ as, client, ...kind }, describe = () => ({})) {
  const { unaware, quits, closes, watches, writes, wraps, lingers } = kind;
  runs.set(as, []);
  const hf = clients.get(client);
  if (closes) return () => hf.close().then(() => tell(as, { event: "closed" }));
  const wrap = cause => Promise.reject(wraps ? new Error("the write failed", { cause }) : cause);
  if (writes) return () => hf.kv.put("a", "1").catch(wrap);
  return held => {
    latestGrants.set(as, held);
    const { token } = held;
    const { signal } = unaware ? new AbortController() : held;
    const interrupted = () => {
      const { by, why } = signal.reason instanceof RunStoppedError ? signal.reason : {};
      const handOver = signal.reason instanceof HandOverAsked;
      const asLoss = signal.reason instanceof LockLostError;
      tell(as, { event: "interrupted", token, by, why, handOver, asLoss });
    };
    tell(as, { event: "run", token, ...describe(held) });
    if (signal.aborted) interrupted();
    else signal.addEventListener("abort", interrupted);
    if (watches) return watchUntilEnd(hf);
    return new Promise((resolve, reject) => {
      if (quits) controllers.get(as).signal.addEventListener("abort", resolve);
      runs.get(as).push(async ({ error, settles, tries }) => {
        if (!lingers) signal.removeEventListener("abort", interrupted);
        if (tries !== undefined) await TRIES[tries](held).catch(() => {});
        if (settles) await ("ack" in held ? held.ack() : held.done()).catch(reject);
        if (error === undefined) resolve();
        else reject(Object.assign(new Error(error), { code: "WORK_FAILED" }));
      });
    });
  };
}

function reportLoss(as, { signal }) {
  const lost = () => tell(as, { event: "lost", reason: signal.reason.reason });
  if (signal.aborted) lost();
  else signal.addEventListener("abort", lost);
}

async function watchUntilEnd(hf) {
  for await (const _ of hf.kv.watch({ prefix: "w/" }));
}

/** Reports a live map or a list of members now and after each change, and fails when it stops. */
function reportUntilEnd(view, report) {
  return view.until(() => void report());
}

const errorCallback =
  ({ as, reports }) =>
  async error => {
    if (!reports) return;
    if (error instanceof StuckError) tell(as, { event: "stuck" });
    throw new Error("a faulty callback");
  };

function hookOf(client, { adds, fault }) {
  return async (operation, next) => {
    if (fault === "before") throw new Error("a faulty hook");
    if (fault === "skips") return;
    const labels = { ...operation.labels };
    Object.assign(operation.labels, adds);
    const error = await next().catch(thrown => thrown);
    if (fault === "twice") await next().catch(() => {});
    const { kind, name } = operation;
    const holders = (operation.holders ?? []).map(holder => holder.labels);
    tell(`${client}hook`, { event: "observed", kind, name, labels, holders, failed: !!error });
    if (fault === "after") throw new Error("a faulty hook");
    if (error && fault !== "swallows") throw error;
  };
}

const ACTIONS = {
  connect({
    as,
    endpoints,
    preferredEndpoints,
    discover,
    finishOnClose,
    ttlMs = 6000,
    marginMs,
    timeoutMs = 10_000,
    tokenFile,
    fixedToken,
    user,
    password,
    tls,
    labels,
    hook,
    logs,
  }) {
    const warn = message => message.includes(logs) && tell(`${as}log`, { event: "logged" });
    const margin = marginMs === undefined ? {} : { marginMs };
    const security = { token: fixedToken, user, password, tls: tls ? {} : undefined };
    const intercept = hook && hookOf(as, hook);
    process.env.HOLDFAST_AUTH_TOKEN_FILE = tokenFile ?? "";
    clients.set(
      as,
      connect(endpoints, {
        ttlMs,
        timeoutMs,
        preferredEndpoints,
        discover,
        finishOnClose,
        ...margin,
        ...security,
        labels,
        intercept,
        logger: logs && { warn },
      }),
    );
  },
  ready: ({ client }) => clients.get(client).ready(),
  close: ({ client }) => clients.get(client).close(),
  async acquire({ as, client, lock, ...how }, signal) {
    const held = await clients
      .get(client)
      .lock(lock, { labels: how.labels })
      .acquire({ ...waiting(how), signal });
    reportLoss(as, held);
    return held;
  },
  async release({ of, ...how }) {
    return (await results.get(of).release(limits(how))).heldToTheEnd;
  },
  async put({ client, key, value, length = 0, of, keepLease, emptyCondition, ...how }) {
    const condition = emptyCondition ? { ifRevision: undefined } : {};
    const guard = of === undefined ? {} : { heldBy: results.get(of) };
    const options = { ...limits(how), ...guard, ...condition, keepLease };
    await clients.get(client).kv.put(key, value ?? "x".repeat(length), options);
  },
  async get({ client, key, revision }) {
    return (await clients.get(client).kv.get(key, { revision })).value;
  },
  async delete({ client, key, of }) {
    await clients.get(client).kv.delete(key, of === undefined ? {} : { heldBy: results.get(of) });
  },
  async clear({ client, prefix, locks }) {
    await clients.get(client).call("kv.delete", locks ? { prefix, locks } : { prefix });
  },
  latch: ({ client, key }) => latch(clients.get(client), key, 1).countDown(),
  async barrier({ client, key, session: name }) {
    const [hf, id] = [clients.get(client), `${client}/${name}`];
    if (!sessions.has(id)) sessions.set(id, hf.session());
    await barrier(hf, key).close({ session: sessions.get(id) });
  },
  async push({ client, queue, value, group, labels, of }) {
    const pushed = of === undefined ? value : results.get(of).value;
    await clients.get(client).queue(queue).push(pushed, { group, labels });
  },
  async batch({ client, queue, items, group, labels, of }) {
    const options = { group, labels, ...(of === undefined ? {} : { heldBy: results.get(of) }) };
    await clients.get(client).queue(queue).pushAll(items, options);
  },
  number: ({ client, sequence, key, keepMs }) =>
    clients.get(client).sequence(sequence).next({ key, keepMs }),
  requeue: ({ client, queue }) => clients.get(client).queue(queue).requeue(),
  async items({ client, queue }) {
    const ids = [];
    const items = clients.get(client).queue(queue).items({ state: "ready", newestFirst: true });
    for await (const { id } of items) ids.push(id);
    return ids.join(" ");
  },
  purge: ({ client, queue, group, all, waiting }) =>
    clients
      .get(client)
      .queue(queue)
      .purge(waiting ? "waiting" : all ? "all" : "dead", { group, includeDelayed: waiting }),
  async call({ client, op, params }) {
    await clients.get(client).call(op, params);
  },
  async claim({ as, client, queue, ...how }, signal) {
    const [item] = await clients
      .get(client)
      .queue(queue)
      .claim({ ...waiting(how), signal });
    if (item !== undefined) reportLoss(as, item);
    return item;
  },
  ack({ of, queue, ...how }) {
    const steps = queue === undefined ? {} : { also: [{ push: { name: queue, value: "1" } }] };
    return results.get(of).ack({ ...steps, ...limits(how) });
  },
  extend: ({ of }) => results.get(of).extend(),
  clearNamespace: ({ client, force }) => clients.get(client).clearNamespace({ force }),
  async watch({ as, client, prefix, from }, signal) {
    for await (const { key } of clients.get(client).kv.watch({ prefix, from, signal }))
      tell(as, { event: "change", key });
  },
  async live({ as, client, prefix }, signal) {
    const map = await clients.get(client).kv.live({ prefix, signal });
    const contents = () => Object.fromEntries([...map].map(([name, { value }]) => [name, value]));
    await reportUntilEnd(map, () => tell(as, { event: "map", contents: contents() }));
  },
  async members({ as, client, service }, signal) {
    const members = await clients.get(client).registry(service).members({ signal });
    const list = () => members.list.map(({ id, value }) => [id, value]);
    await reportUntilEnd(members, () => tell(as, { event: "members", list: list() }));
  },
  async register({ as, client, service, id, value, ttlMs }) {
    const me = await clients.get(client).registry(service).register(value, { id, ttlMs });
    registrations.set(as, me);
    me.signal.addEventListener("abort", () => {
      if (me.signal.reason instanceof LockLostError) tell(as, { event: "replaced" });
    });
  },
  update: ({ of, value }) => registrations.get(of).update(value),
  unregister: ({ of }) => registrations.get(of).end(),
  async observe({ as, client, election }, signal) {
    for await (const leader of clients.get(client).election(election).observe({ signal }))
      tell(as, { event: "leader", value: leader?.value ?? null });
  },
  guard: ({ as, client, lock, lingers }, signal) =>
    clients.get(client).lock(lock).run(functionOf({ as, lingers }), { signal }),
  lead: ({ as, client, election, value, ...kind }, signal) =>
    clients
      .get(client)
      .election(election)
      .runWhileLeading(value, functionOf({ as, client, ...kind }), { signal }),
  consume(
    { as, client, queue, concurrency, drainMs, maxPauseMs, untilEmpty, ttlMs, ...how },
    signal,
  ) {
    const handle = functionOf({ as, client, ...how }, ({ attempt, value }) => ({ attempt, value }));
    const onError = errorCallback({ as, ...how });
    const options = { signal, concurrency, drainMs, maxPauseMs, untilEmpty, ttlMs, onError };
    return clients
      .get(client)
      .queue(queue)
      .work(handle, { ...options, errorDetails: how.errorDetails });
  },
  work({ as, drainMs, ...job }, signal) {
    const perform = functionOf({ as, ...job }, run => ({
      attempt: run.attempt,
      slot: +run.scheduledAt,
    }));
    const onError = errorCallback({ as, ...job });
    return scheduleOf(job).work(perform, { signal, drain: drainMs, onError });
  },
  own({ as, client, set, count, settleMs, graceMs, ttlMs, ...how }, signal) {
    let calls = 0;
    const handle = functionOf({ as, ...how }, ({ index }) => ({ index, call: ++calls }));
    const options = { signal, graceMs, ttlMs, onError: errorCallback({ as, ...how }) };
    return clients.get(client).partitions(set, { count, settleMs }).work(handle, options);
  },
  once: ({ atMs, ...job }) => scheduleOf(job).claim(atMs),
  repeat: ({ atMs, ...job }) => scheduleOf(job).repeat(dateOf(atMs)),
  async backfill({ fromMs, toMs, dryRun, ...job }) {
    const range = { from: dateOf(fromMs), to: dateOf(toMs) };
    const { times, added, restored } = await scheduleOf(job).backfill({ ...range, dryRun });
    return { times: times.length, added, restored };
  },
  stop: ({ atMs, reason, graceMs, ...job }) =>
    scheduleOf(job).stop({ at: dateOf(atMs), reason, grace: graceMs }),
  pause: ({ forMs, reason, ...job }) => scheduleOf(job).pause({ for: forMs, reason }),
  finish: ({ of, ...how }) => runs.get(of).shift()(how),
  annotate: ({ of, progress }) => latestGrants.get(of).annotate(progress),
  drain: ({ of }) => controllers.get(of).abort(),
  cancel: ({ of }) => controllers.get(of).abort(),
};

async function run(command) {
  const controller = new AbortController();
  controllers.set(command.as, controller);
  try {
    const result = await ACTIONS[command.do](command, controller.signal);
    results.set(command.as, result);
    const token = result?.token;
    tell(command.as, { ok: token === undefined ? { value: result ?? null } : { token } });
  } catch (error) {
    const { code, outcome, message } = error instanceof StuckError ? { code: "STUCK" } : error;
    tell(command.as, {
      error: { code: typeof code === "string" ? code : "CANCELLED", outcome, message },
    });
  }
}

for await (const line of createInterface({ input: process.stdin })) void run(JSON.parse(line));
await Promise.all([...clients.values()].map(client => client.close()));
