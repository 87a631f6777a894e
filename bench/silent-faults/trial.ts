/** Measures one case on a new cluster. main.ts runs this program in namespaces of its own. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../processes.js";
import { BALANCER_URL, startBalancer } from "./balancers.js";
import { CASES, type Fault, isBalancer, type Trial } from "./cases.js";
import { type Driver, startDrivers, startObserver } from "./clients.js";
import { longestStall, type TrialFigures, TTLS_S } from "./figures.js";
import { CLIENTS, HOSTS, Network, NODES, OBSERVER, SERVICE_NAME } from "./network.js";
import { clientUrlOf, leaderHost, startNodes, statusOf } from "./nodes.js";
import type { Task } from "./task.js";

/** A lock that cannot be renewed is lost within one TTL. */
const MIN_MS = 1_000 * (Math.max(...TTLS_S) + 1);
const MAX_MS = 30_000;
const HOLDERS_PER_TTL = 3;
/** The keep-alive interval at the default TTL. */
const KEEP_ALIVE_MS = 5_000;
const WATCHED_KEY = "pulse";

const trial = JSON.parse(process.argv[2] ?? "") as Trial;
const { name, route, system, directory } = trial;
const fault: Fault = CASES[name];
const hasVictim = "victim" in fault;

const network = new Network(directory, trial.programs.relay);
await network.connect();
const nodes = await startNodes(network, trial);
const leader = await leaderHost();
const [follower, healthy] = NODES.filter(host => host !== leader) as number[] as [number, number];
const victim = hasVictim && fault.victim === "follower" ? follower : leader;

async function openRoute(): Promise<{ endpoints: string[]; caFile?: string }> {
  if (isBalancer(route))
    return { endpoints: [BALANCER_URL], caFile: await startBalancer(network, route, directory) };
  const victimFirst = [victim, ...NODES.filter(host => host !== victim)];
  if (route === "list") return { endpoints: victimFirst.map(clientUrlOf) };
  network.publish(victimFirst);
  return { endpoints: [`http://${SERVICE_NAME}:2379`] };
}

/** The locks for which a third of the clients waits. */
const blockedLocks = (third: number): string[] => [`blocked-${third}-a`, `blocked-${third}-b`];

/** Staggers the clients, so that the fault hits them at different points between two keep-alives. */
async function startClients(driver: Driver, third: number, endpoints: string[]): Promise<void> {
  const stagger = (
    periodMs: number,
    tasks: (Pick<Task, "kind"> & Partial<Task>)[],
  ): Promise<void>[] =>
    tasks.map(async (task, at) => {
      await sleep((periodMs * (at + third / CLIENTS.length)) / tasks.length);
      // A client may need several connections to find the victim, which must not flood the nodes.
      while (hasVictim && driver.isConnecting) await sleep(10);
      driver.start({ ...task, endpoints, node: hasVictim ? `n${victim}` : "" });
    });
  const holders = (ttlMs: number): Promise<void>[] =>
    stagger(ttlMs / 3, Array(HOLDERS_PER_TTL).fill({ kind: "hold", ttlMs }));
  await Promise.all([
    ...stagger(0, [{ kind: "write" }, { kind: "watch", name: WATCHED_KEY }]),
    ...stagger(KEEP_ALIVE_MS, [{ kind: "lock" }, { kind: "lock" }]),
    ...stagger(
      KEEP_ALIVE_MS,
      blockedLocks(third).map(name => ({ kind: "wait", name })),
    ),
    ...TTLS_S.flatMap(ttlS => holders(1_000 * ttlS)),
  ]);
}

function strike(): void {
  const measured = HOSTS.filter(host => host !== OBSERVER);
  if (fault.kind === "vanish") network.impair([victim], HOSTS, { loss: 1 });
  if (fault.kind === "cut-off") network.impair([victim], NODES, { loss: 1 });
  if (fault.kind === "freeze") nodes.get(victim)?.kill("SIGSTOP");
  if (fault.kind === "loss") network.impair(measured, measured, { loss: fault.share });
}

/** Waits until the fault can have no further effect, or for `MAX_MS`. Returns the noise. */
async function observe(drivers: readonly Driver[], fromMs: number): Promise<number> {
  const active = drivers.flatMap(({ tasks }) => tasks).filter(({ kind }) => kind !== "hold");
  for (let noiseMs = 0; ; ) {
    const before = network.cpuWaitsMs();
    await sleep(1_000);
    noiseMs = Math.max(noiseMs, ...network.cpuWaitsMs().map((ms, at) => ms - (before[at] ?? 0)));
    const nowMs = performance.now();
    const hasRecovered = hasVictim && !longestStall(active, fromMs, nowMs).isOpen;
    if (nowMs - fromMs >= (hasRecovered ? MIN_MS : MAX_MS)) return Math.round(noiseMs);
  }
}

const { endpoints, caFile } = await openRoute();
if (fault.kind === "distance") network.impair(CLIENTS, HOSTS, { delayMs: fault.roundTripMs / 2 });
const observer = startObserver(network, trial);
const thirds = startDrivers(network, trial, caFile);
const drivers = [...new Set(thirds)];
await Promise.all([observer, ...drivers].map(({ ready }) => ready));

// etcd does not resend a write that it forwarded to a dead leader, so its observer retries soon.
const direct = {
  endpoints: [clientUrlOf(healthy)],
  ...(system === "etcd" && hasVictim && { timeoutMs: 250 }),
};
const pulse = observer.start({ ...direct, kind: "write", name: WATCHED_KEY, pauseMs: 100 });
for (const name of thirds.flatMap((_, third) => blockedLocks(third)))
  observer.start({ ...direct, kind: "block", name });
await until("the observer", async () => observer.isWorking, 30);
let areStarted = false;
void Promise.all(thirds.map((driver, third) => startClients(driver, third, endpoints))).then(() => {
  areStarted = true;
});
await until("the clients", async () => areStarted && drivers.every(one => one.isWorking));
// The last waiters join their queues, and etcd's clients connect to the other nodes.
await sleep(1_000);

const { isLeader, term } = await statusOf(leader);
const hasLosses = drivers.some(({ tasks }) => tasks.some(({ lost }) => lost.length > 0));
// Distance applies from the start, so its earlier losses are part of the result.
const isDisturbed = !isLeader || (hasLosses && fault.kind !== "distance");
for (const driver of drivers) driver.faultBegins();
const fromMs = performance.now();
console.log(`${new Date().toISOString()} ${name} begins; n${leader} is the leader`);
strike();
// The fault must be in effect before the waiters' locks are released.
await sleep(50);
observer.unblock();
const noiseMs = await observe(drivers, fromMs);
const toMs = performance.now();
const figures: TrialFigures = {
  name,
  route,
  system,
  noiseMs,
  isDisturbed,
  cluster: longestStall([pulse], fromMs, toMs),
  clients: drivers.map(driver => driver.figures(fromMs, toMs)),
  terms: (await statusOf(healthy)).term - term,
};
writeFileSync(join(directory, "figures.json"), JSON.stringify(figures));
process.exit(0);
