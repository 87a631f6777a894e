/** The situations of a cluster, and the programs that run together in each of them. */
import type { Client } from "holdfast-client";
import { randomStream } from "../../../src/base/random.js";
import { type SiteOptions, Sites } from "./sites.js";

const RUN_MS = 5_000;
const LARGE = "x".repeat(20_000);
/** 10 Mbit/s. */
const SLOW_BYTES_PER_MS = 1_250;

export interface Situation extends SiteOptions {
  /** Shapes the network. The programs start when the promise resolves. */
  prepare(sites: Sites): unknown;
  /** Runs beside the programs. */
  disturb?(sites: Sites): Promise<void>;
  /** Latencies change during the run, so their mean depends on how often a program calls. */
  readonly isUnsteady?: true;
}

const apart = (ms: number) => (sites: Sites) => {
  sites.links.roundTripMs = () => ms;
};

const moving = (fromMs: number, toMs: number): Situation => ({
  isUnsteady: true,
  prepare: apart(fromMs),
  async disturb(sites) {
    await sites.pause(1_000);
    apart(toMs)(sites);
  },
});

export const SITUATIONS: Readonly<Record<string, Situation>> = {
  "0 ms": { prepare: apart(0) },
  "2 ms": { prepare: apart(2) },
  "40 ms": { prepare: apart(40) },
  "150 ms": { prepare: apart(150), electionTimeoutMs: 1_500 },
  "the near follower stops and returns": {
    prepare({ links, follower }) {
      links.roundTripMs = (...ends) => (ends.includes(follower.name) ? 50 : 2);
    },
    async disturb(sites) {
      await sites.pause(1_000);
      sites.third.kill();
      await sites.pause(2_500);
      sites.third.start();
    },
  },
  "10 Mbit/s": {
    prepare({ links }) {
      links.roundTripMs = () => 2;
      links.bytesPerMs = () => SLOW_BYTES_PER_MS;
    },
  },
  "a disk of 10 ms": { prepare: apart(2), syncMs: 10 },
  "a lagging follower": {
    async prepare(sites) {
      sites.links.roundTripMs = () => 2;
      sites.links.bytesPerMs = to => (to === sites.follower.name ? SLOW_BYTES_PER_MS : null);
      const { kv } = sites.connect(sites.leader);
      for (let n = 0; n < 100; n++) await kv.put("backlog", LARGE);
    },
  },
  "no leader for 3 s": {
    isUnsteady: true,
    prepare: apart(2),
    async disturb(sites) {
      await sites.pause(1_000);
      const { leader, follower, third, links } = sites;
      links.isolate(leader.name, [follower.name, third.name]);
      links.isolate(follower.name, [third.name]);
      await sites.pause(3_000);
      links.heal();
    },
  },
  "falling from 50 to 2 ms": moving(50, 2),
  "rising from 2 to 50 ms": moving(2, 50),
  "jittering from 2 to 50 ms": {
    prepare({ links }) {
      const random = randomStream(1, "jitter");
      links.roundTripMs = () => 2 + random.below(49);
    },
  },
};

/** Each worker starts a step about every `everyMs`, but only after its last step. */
interface Program {
  readonly workers: number;
  readonly everyMs: number;
  step(client: Client, worker: number): Promise<unknown>;
}

const PROGRAMS: Readonly<Record<string, Program>> = {
  "small reads": { workers: 2, everyMs: 50, step: ({ kv }) => kv.get("services/0") },
  "prefix reads": {
    workers: 16,
    everyMs: 100,
    step: client => client.call("kv.range", { prefix: "services/" }),
  },
  "local prefix reads": {
    workers: 1,
    everyMs: 1_000,
    step: client => client.call("kv.range", { prefix: "services/", consistency: "serializable" }),
  },
  "small writes": { workers: 2, everyMs: 50, step: ({ kv }, n) => kv.put(`small/${n}`, "v") },
  "large writes": { workers: 24, everyMs: 200, step: ({ kv }, n) => kv.put(`large/${n}`, LARGE) },
  "range deletes": {
    workers: 4,
    everyMs: 400,
    step: client => client.call("kv.delete", { prefix: "none/" }),
  },
  "lock cycles": { workers: 1, everyMs: 50, step: client => client.lock("cycled").run(() => {}) },
};

export interface Figures {
  /** The steps that began during the run and succeeded. */
  readonly done: number;
  readonly failed: number;
  readonly meanMs: number;
}

async function measure(sites: Sites, client: Client, program: Program): Promise<Figures> {
  const { workers, everyMs, step } = program;
  const endMs = sites.nowMs + RUN_MS;
  let [done, failed, totalMs] = [0, 0, 0];
  const work = async (worker: number): Promise<void> => {
    // Regular intervals would lock onto the phase of the round trips and the syncs.
    const random = randomStream(worker, `${workers}/${everyMs}`);
    await sites.pause(random.below(everyMs));
    while (sites.nowMs < endMs) {
      const beganMs = sites.nowMs;
      await step(client, worker).then(
        () => done++,
        () => failed++,
      );
      totalMs += sites.nowMs - beganMs;
      await sites.pause(beganMs + everyMs / 2 + random.below(everyMs) - sites.nowMs);
    }
  };
  await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
  return { done, failed, meanMs: Math.round(totalMs / (done + failed)) };
}

export const PLACES = ["leader", "follower"] as const;

/** Runs all programs on one node, each with its own client. Throws if the holder loses its lock. */
export async function runCase(
  situation: Situation,
  place: (typeof PLACES)[number],
  programs = PROGRAMS,
): Promise<Record<string, Figures>> {
  const sites = await Sites.start(situation);
  const run = async (): Promise<Record<string, Figures>> => {
    const holder = sites.connect(sites[place]);
    for (let n = 0; n < 5; n++) await holder.kv.put(`services/${n}`, "10.0.0.1");
    const held = await holder.lock("held").acquire();
    await situation.prepare(sites);
    const measured = Object.entries(programs).map(
      async ([name, program]) =>
        [name, await measure(sites, sites.connect(sites[place]), program)] as const,
    );
    const [figures] = await Promise.all([Promise.all(measured), situation.disturb?.(sites)]);
    held.signal.throwIfAborted();
    await held.release();
    return Object.fromEntries(figures);
  };
  try {
    return await sites.until(run());
  } finally {
    await sites.close();
  }
}
