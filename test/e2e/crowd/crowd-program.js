/**
 * A process with many sessions over one connection. Each repeatedly acquires one of its locks, of
 * whatever kind, writes something under the grant, holds it for a while, and releases it. For each
 * grant it writes a line with request and response to a file. Times are of the machine's monotonic
 * clock, which all processes share. Started by crowd.ts; plain JavaScript since it runs without a
 * build.
 */
import { openSync, writeSync } from "node:fs";
import { setTimeout as pauseMs } from "node:timers/promises";
import { connect } from "holdfast-client";

const { endpoints, file, name, sessions, places, holdMs, options } = JSON.parse(process.argv[2]);
const nowMs = () => Number(process.hrtime.bigint() / 1000n) / 1000;
const out = openSync(file, "a");
const write = line => writeSync(out, `${JSON.stringify(line)}\n`);
const client = connect(endpoints, { ...options, owner: name });
const tenures = Array.from({ length: sessions }, () => 0);
let stopping = false;

const below = bound => Math.floor(Math.random() * bound);
const drawn = list => list[below(list.length)];

/** One to three different names. */
function someOf(names) {
  const left = [...names];
  return Array.from({ length: 1 + below(3) }, () => left.splice(below(left.length), 1)[0]);
}

/** The lock of a place, and how it is requested. */
function wish(session, who, place) {
  const { kind, permits } = place;
  if (kind === "several") {
    const names = someOf(place.names);
    return { kind: "exclusive", names, ask: () => session.lock(names).acquire() };
  }
  const key = drawn(place.names);
  const names = [key];
  if (kind === "leader") return { kind, names, ask: () => session.election(key).campaign(who) };
  if (kind === "permit")
    return { kind, names, permits, ask: () => session.semaphore(key, { permits }).acquire() };
  if (kind === "exclusive") return { kind, names, ask: () => session.lock(key).acquire() };
  const mode = below(4) === 0 ? "exclusive" : "shared";
  return { kind: mode, names, ask: () => session.lock(key, { mode }).acquire() };
}

/** Until when the lock is certainly held: read in this order, a pause in between makes it less. */
function certainUntilMs(held) {
  const atMs = nowMs();
  const { remainingMs } = held;
  return remainingMs > 0 ? atMs + remainingMs : 0;
}

async function leaderOf(election) {
  const callMs = nowMs();
  const leader = await client.election(election).leader();
  const told =
    leader === null ? { candidate: null } : { candidate: leader.value, token: leader.token };
  return { callMs, returnMs: nowMs(), ...told };
}

async function tenure(session, who, place) {
  const { ask, ...wanted } = wish(session, who, place);
  const saw = wanted.kind === "leader" ? { saw: await leaderOf(wanted.names[0]) } : {};
  const askedMs = nowMs();
  const held = await ask();
  const grantedMs = nowMs();
  const grant = { key: held.key, token: held.token, askedMs, grantedMs };
  const first = certainUntilMs(held);
  const work = await client.kv.put(`work/${who}`, held.key, { heldBy: held });
  // The queues of several locks overlap, so these sessions would wait several times as long.
  await pauseMs(below(place.kind === "several" ? holdMs / 4 : holdMs));
  const heldUntilMs = Math.max(first, certainUntilMs(held));
  const releaseMs = nowMs();
  const { heldToTheEnd } = await held.release();
  const end = { heldUntilMs, releaseMs, releasedMs: nowMs(), heldToTheEnd };
  write({ who, ...wanted, ...saw, ...grant, workRevision: work.revision, ...end });
}

async function keepAcquiring(at) {
  const who = `${name}.${at}`;
  const place = places[at % places.length];
  let session = client.session();
  while (!stopping) {
    try {
      await tenure(session, who, place);
      tenures[at] += 1;
    } catch (error) {
      write({ failed: `${who}: ${error?.code ?? ""} ${error?.stack ?? error}` });
      await session.close();
      session = client.session();
    }
  }
  await session.close();
}

process.on("message", () => {
  stopping = true;
});
process.on("disconnect", () => process.exit());
const told100Ms = setInterval(() => process.send({ tenures }), 100);
await Promise.all(tenures.map((_, at) => keepAcquiring(at)));
clearInterval(told100Ms);
await client.close();
process.send({ tenures }, () => process.disconnect());
