/**
 * A job that runs once per tick, on one of several machines.
 *
 *   node examples/scheduler/scheduler.js sales --every 10s
 *
 * Start any number of replicas, on any machines. One of them runs each tick, and if it dies,
 * another takes over. The job itself is in report.js.
 *
 *   --every 10s           interval between ticks, counted from the Unix epoch in UTC
 *   --late 10m            how long a missed tick can still be run, by the cluster's wall clock
 *                         (default: ten ticks)
 *   --on-abandon reclaim  what happens to a run whose process died or was stopped (see below)
 *   --name web1           name of this replica in `holdfast who` (default: host and process)
 *   --grace 10s           how long the current run may continue after SIGTERM
 *   --ttl 15s             time after which another replica takes over a crashed replica's run
 *
 * Only one replica at a time can *claim* a tick, and a tick that is done or has failed cannot be
 * claimed again. The job cannot be guaranteed to *run* exactly once, because a process can die
 * between doing the work and recording it. There are two choices:
 *
 * - With `reclaim` (the default), the job runs at least once. An abandoned run is claimed again, so
 *   the job must be idempotent (see the end of report.js).
 * - With `close`, the job runs at most once. An abandoned run is closed, even if it did no work.
 *
 * A run that throws has failed, and the job is next attempted at the following tick. A replica runs
 * one tick at a time, but other replicas may run later ticks concurrently. If runs must not
 * overlap, acquire a lock inside the run. The machines' clocks must differ by less than one tick. A
 * replica survives cluster outages, but exits with 1 if the cluster is unreachable at startup.
 */
import { EventEmitter, on } from "node:events";
import { hostname } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect, HoldfastError } from "holdfast/client";
import { report } from "./report.js";

const UNITS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** Converts a duration such as "10s" to milliseconds. @param {string} text */
function milliseconds(text) {
  const [, count, unit] = /^(\d+)(ms|s|m|h)$/.exec(text) ?? [];
  if (unit === undefined) throw new Error(`${text} is no duration like 500ms, 10s, 5m or 1h`);
  return Number(count) * UNITS[/** @type {keyof typeof UNITS} */ (unit)];
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    every: { type: "string", default: "10s" },
    late: { type: "string" },
    "on-abandon": { type: "string", default: "reclaim" },
    name: { type: "string", default: `${hostname()}-${process.pid}` },
    grace: { type: "string", default: "10s" },
    ttl: { type: "string", default: "15s" },
  },
});
const [job = "sales"] = positionals;
const everyMs = milliseconds(values.every);
const lateMs = values.late === undefined ? 10 * everyMs : milliseconds(values.late);
const onAbandon = values["on-abandon"];
if (onAbandon !== "reclaim" && onAbandon !== "close")
  throw new Error(`--on-abandon is reclaim or close, not ${onAbandon}`);

const hf = connect(undefined, { owner: values.name, ttlMs: milliseconds(values.ttl) });
const schedule = hf.schedule(job, { onAbandon, lateMs });

/** Aborted on SIGTERM, after which no more ticks are claimed. */
const stop = new AbortController();
/** Aborted when the current run has used up its grace period. */
const cut = new AbortController();

for (const signal of ["SIGTERM", "SIGINT"]) {
  process.once(signal, () => {
    say(`stopping: ${signal}`);
    stop.abort();
    setTimeout(() => cut.abort(), milliseconds(values.grace)).unref();
  });
}

/** Emits the ticks to claim, when their time comes and when another replica's claim ends. */
const due = new EventEmitter();
const ticks = on(due, "tick", { signal: stop.signal });

/** Returns the first tick at or after `ms`. @param {number} ms */
const tickFrom = ms => Math.ceil(ms / everyMs) * everyMs;
/** @param {number} tick */
const named = tick => `${job} of ${new Date(tick).toISOString()}`;
/** @param {string} text */
const say = text => console.log(`${values.name}: ${text}`);

/** Emits every tick when its time comes. */
async function keepTime() {
  for (let tick = tickFrom(Date.now()); ; tick += everyMs) {
    for (let leftMs = tick - Date.now(); leftMs > 0; leftMs = tick - Date.now()) {
      // Sleep in short steps, because the wall clock may be adjusted in the meantime.
      await pause(Math.min(leftMs, 60_000), undefined, { signal: stop.signal });
    }
    due.emit("tick", tick);
  }
}

/**
 * Emits the past ticks that may still be claimed, and then every tick whose claim ends. Some of
 * these ticks have finished, and the cluster rejects claims for them.
 */
async function followClaims() {
  const { signal } = stop;
  for (;;) {
    // The watch reports claims that end from this revision on; earlier ticks are tried now.
    const { revision } = await hf.cluster.status({ signal });
    const sinceMs = Math.max(await firstTick(), Date.now() - lateMs);
    for (let tick = tickFrom(sinceMs); tick <= Date.now(); tick += everyMs) due.emit("tick", tick);
    try {
      // A claim is the key <job>/<tick>/<token>.
      for await (const { kind, key } of hf.kv.watch({
        prefix: `${job}/`,
        from: revision + 1,
        signal,
      })) {
        if (kind === "delete") due.emit("tick", Number(key.split("/").at(-2)));
      }
    } catch (error) {
      // The watch was disconnected for longer than the history lasts, so start again.
      if (!(error instanceof HoldfastError && error.code === "HISTORY_GONE")) throw error;
    }
  }
}

/** Returns the job's very first tick. Earlier ticks do not count as missed. */
async function firstTick() {
  const key = `${job}.since`;
  const since = await hf.kv.get(key, { signal: stop.signal });
  if (since !== null) return Number(since.value);
  const now = tickFrom(Date.now() - everyMs + 1);
  // Two replicas that start together may both write, but their values are nearly equal.
  await hf.kv.put(key, String(now), { signal: stop.signal });
  return now;
}

/** Tries the emitted ticks, one after the other. */
async function work() {
  for await (const [tick] of ticks) await attempt(tick);
}

/** @param {number} tick */
async function attempt(tick) {
  let claim;
  try {
    claim = await schedule.claim(tick, { signal: stop.signal });
  } catch (error) {
    if (!(error instanceof HoldfastError) || (!error.retryable && error.outcome !== "unknown"))
      throw error;
    say(`${named(tick)} could not be claimed: ${error.message}`);
    due.emit("tick", tick);
    return;
  }
  if (claim !== null) await run(claim, tick);
}

/**
 * @param {import("holdfast/client").Claim} claim
 * @param {number} tick
 */
async function run(claim, tick) {
  say(`${named(tick)} begins (token ${claim.token})`);
  // The run must stop if the claim is lost or this process has to exit.
  const signal = AbortSignal.any([claim.signal, cut.signal]);
  try {
    const note = await report({ hf, job, tick, claim, signal });
    await claim.done(note);
    say(`${named(tick)} is done: ${note}`);
  } catch (error) {
    if (claim.signal.aborted) say(`${named(tick)} is lost: ${claim.signal.reason.message}`);
    else if (cut.signal.aborted) say(`${named(tick)} is left to another`);
    else await failed(claim, tick, error);
  } finally {
    // This abandons the run if no outcome was recorded, and otherwise has no effect.
    await claim.release().catch(() => say("not released; the claim ends with the lease"));
  }
}

/**
 * @param {import("holdfast/client").Claim} claim
 * @param {number} tick
 * @param {unknown} error
 */
async function failed(claim, tick, error) {
  say(`${named(tick)} failed: ${error}`);
  // If the cluster failed, and not the job, the run is abandoned and can be tried again.
  if (error instanceof HoldfastError) return;
  await claim.fail(String(error)).catch(again => say(`and that could not be recorded: ${again}`));
}

say(`runs ${job} every ${values.every}`);
const all = [work(), keepTime(), followClaims()].map(endless =>
  endless.catch(error => {
    if (stop.signal.aborted) return;
    console.error(error);
    process.exitCode = 1;
    stop.abort();
    cut.abort();
  }),
);
await Promise.all(all);
await hf.close(); // Releases the claim immediately.
say("stopped");
