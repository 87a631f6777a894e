/**
 * Two hundred sessions wait for forty locks of every kind, while the leader is killed and restarted
 * twice, and transfers leadership in between. The grants are compared with the order of the queues.
 */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Crowd, type Place } from "./crowd/crowd.js";
import { breaches, callsOf, type Tenure } from "./crowd/grant-order.js";
import { Cluster } from "./harness/cluster.js";
import { Entries, type Entry } from "./harness/entries.js";
import { judged } from "./harness/judged.js";
import { PATIENT } from "./harness/workers.js";

const PROCESSES = 4;
const SESSIONS = 50;
/** Long enough for a busy machine: nobody dies here, so no lease may expire. */
const TTL_MS = 20_000;

const names = (what: string, count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => `crowd/${what}/${from + i}`);

/** Forty names. */
const PLACES: readonly Place[] = [
  { kind: "exclusive", names: names("lock", 16) },
  { kind: "shared", names: names("readers", 8) },
  { kind: "permit", permits: 2, names: names("permits", 4) },
  { kind: "permit", permits: 4, names: names("permits", 4, 4) },
  { kind: "leader", names: names("election", 4) },
  { kind: "several", names: names("several", 4) },
];
/**
 * The same number of sessions for each name, so that they are spread evenly over all kinds of
 * locks.
 */
const FOR_SESSIONS = PLACES.flatMap(place => Array(place.names.length / 4).fill(place));

describe("the check of recorded grants finds", () => {
  const key = (number: number) => `n/${String(number).padStart(20, "0")}`;
  const entry = (number: number, endRevision: number): Entry => ({
    key: key(number),
    name: "n",
    number,
    endRevision,
  });
  /** Queued at `number`, working at `number + 1` or later; one millisecond is one revision. */
  const tenure = (
    number: number,
    from: number,
    until: number,
    more: Partial<Tenure> = {},
  ): Tenure => ({
    who: `w${number}`,
    kind: "exclusive",
    names: ["n"],
    key: key(number),
    token: number,
    askedMs: number - 0.5,
    grantedMs: from,
    workRevision: from + 0.5,
    heldUntilMs: until + 100,
    releaseMs: until - 0.5,
    releasedMs: until,
    heldToTheEnd: true,
    ...more,
  });
  const found = (...tenures: Tenure[]) => {
    const line = tenures.map(({ token, key: own, releasedMs }) =>
      entry(Number(own.slice(2)) || token, releasedMs),
    );
    return breaches(new Map([["n", line.sort((a, b) => a.number - b.number)]]), tenures);
  };

  test("nothing, if all are granted in queue order", () => {
    expect(found(tenure(1, 2, 5), tenure(3, 6, 9))).toEqual([]);
    const reader = { kind: "shared", token: 1 } as const;
    expect(found(tenure(1, 2, 8, reader), tenure(3, 4, 9, reader), tenure(5, 10, 12))).toEqual([]);
    const permit = { kind: "permit", permits: 2 } as const;
    expect(
      found(tenure(1, 2, 8, permit), tenure(3, 4, 9, permit), tenure(5, 8.5, 11, permit)),
    ).toEqual([]);
  });

  test("the second request granted before the first", () => {
    expect(found(tenure(1, 8, 10), tenure(2, 4, 7)).join()).toMatch(
      /2 \(w2\) worked at 4.5, before/,
    );
  });

  test("a reader together with a writer, and one that overtakes a waiting writer", () => {
    const reader = { kind: "shared" } as const;
    expect(found(tenure(1, 2, 8), tenure(3, 4, 7, reader)).join()).toMatch(/while exclusive 1/);
    const late = tenure(4, 5, 6, { ...reader, token: 1 });
    const overtaken = found(tenure(1, 2, 8, reader), tenure(3, 9, 11), late);
    expect(overtaken.join()).toMatch(/shared 4 \(w4\) worked at 5.5, before exclusive 3/);
  });

  test("one permit too many, a wrong token, and a request that was never granted", () => {
    const permit = { kind: "permit", permits: 2 } as const;
    const three = [tenure(1, 2, 8, permit), tenure(3, 4, 9, permit), tenure(5, 6, 11, permit)];
    expect(found(...three).join()).toMatch(/permit 5 \(w5\) was granted before permit 1/);
    const [first, second] = [
      tenure(1, 2, 8, { kind: "shared" }),
      tenure(3, 4, 9, { kind: "shared" }),
    ];
    expect(found(first, second).join()).toMatch(/who reads beside it, 1/);
    expect(breaches(new Map([["n", [entry(1, 9)]]]), []).join()).toMatch(/nobody was granted it/);
  });
});

describe("two hundred sessions and three changes of leader", () => {
  let cluster: Cluster;
  let client: Client;
  let crowd: Crowd | undefined;
  let entries: Entries | undefined;

  beforeAll(async () => {
    cluster = await Cluster.start(3);
    client = connect(cluster.endpoints, { ...PATIENT, owner: "test" });
  });
  afterAll(async () => {
    await crowd?.close();
    await entries?.close();
    await client?.close();
    await cluster?.close();
  });

  async function killed(among: Crowd): Promise<void> {
    const leader = await cluster.leader();
    await leader.kill();
    await cluster.leader(cluster.others(leader));
    await among.more(100);
    leader.start();
    await cluster.ready();
  }

  async function handedOver(): Promise<void> {
    await cluster.until("a hand-over", async () => {
      const leader = await cluster.leader();
      return (await leader.post("/v1/cluster/transfer", {})).status === 200;
    });
  }

  const term = async () => (await (await cluster.leader()).status()).term;

  test("all are granted in order, and never two that must not hold together", {
    timeout: 600_000,
  }, async () => {
    entries = await Entries.watch(client, "crowd/");
    const { endpoints } = cluster;
    const sizes = { processes: PROCESSES, sessions: SESSIONS, ttlMs: TTL_MS, holdMs: 2_000 };
    crowd = new Crowd({ endpoints, places: FOR_SESSIONS, ...sizes });
    await crowd.moreOfEach(1);
    const firstTerm = await term();
    for (const change of ["killed", "handed over", "killed"]) {
      if (change === "killed") await killed(crowd);
      else await handedOver();
      await crowd.more(100);
    }
    expect(await term()).toBeGreaterThanOrEqual(firstTerm + 3);
    // A grant that was waited for may be from before the last change; the next one is not.
    await crowd.moreOfEach(2);
    const { tenures, failures } = await crowd.finish();
    await entries.finish();

    expect(failures).toEqual([]);
    expect(tenures.filter(({ heldToTheEnd }) => !heldToTheEnd)).toEqual([]);
    expect(entries.contradictions).toEqual([]);
    expect(breaches(entries.lines, tenures)).toEqual([]);
    expect(judged({ calls: callsOf(tenures, isShared), notes: [] }, "crowd")).toEqual([]);
    reached(tenures);
  });
});

const isShared = (name: string): boolean => /^crowd\/(readers|permits)\//.test(name);

/** A run without waits or concurrent readers would test nothing. */
function reached(tenures: readonly Tenure[]): void {
  const of = (what: string) =>
    tenures.filter(({ names: [first = ""] }) => first.startsWith(`crowd/${what}/`));
  for (const what of ["lock", "readers", "permits", "election", "several"]) {
    const some = of(what);
    expect(some.length, what).toBeGreaterThan(40);
    expect(new Set(some.flatMap(({ names: all }) => all)).size, what).toBeGreaterThanOrEqual(4);
  }
  const beside = of("readers").filter(({ key, token }) => !key.endsWith(`${token}`));
  expect(beside.length).toBeGreaterThan(20);
  expect(of("several").filter(({ names: all }) => all.length > 1).length).toBeGreaterThan(10);
  const waitsMs = tenures
    .map(({ askedMs, grantedMs }) => grantedMs - askedMs)
    .sort((a, b) => a - b);
  const [median = 0, longest = 0] = [waitsMs[waitsMs.length >> 1], waitsMs.at(-1)];
  console.log(
    `${tenures.length} tenures; waited ${Math.round(median)} ms in the median, ` +
      `${Math.round(longest)} ms at most`,
  );
}
