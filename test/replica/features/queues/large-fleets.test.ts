/** The search for a better peer is bounded, and neither broken nor exited workers hide a peer. */
import { expect, it, vi } from "vitest";
import { MAX_EXAMINED, PeerRanking } from "../../../../src/replica/features/queues/peer-ranking.js";
import { WorkerRecords } from "../../../../src/replica/features/queues/worker-records.js";
import { HOUR, MINUTE } from "../../diagnosis/situation.js";

const many = (count: number): string[] => Array.from({ length: count }, (_, at) => `w${at}`);

/** The records of one queue, in which each worker's lease is named after the worker. */
function fleet() {
  const leases = new Map<string, { owner: string }>();
  const machine = { state: { leases }, clusterTimeMs: 0 };
  const records = new WorkerRecords({ machine } as never);
  const search = (matches: (claim: { lease: string }) => boolean, isBetter = (_: number) => true) =>
    [...records.of("q")][0]!.queue.ranking.some(leases, { isBetter, matches });
  return {
    search,
    finds: (worker: string) => search(({ lease }) => lease === worker),
    owners: () => [...records.of("q")].map(({ owner }) => owner),
    pass(ms: number) {
      machine.clusterTimeMs += ms;
    },
    claim(...workers: string[]) {
      for (const owner of workers) {
        leases.set(owner, { owner });
        records.itemsClaimed("q", owner, 1);
      }
    },
    end(outcome: "done" | "failed", ...workers: string[]) {
      const attempt = { queue: "q", id: 1, attempt: 1, claimedMs: 0, outcome, error: "" };
      for (const lease of workers) records.attemptEnded({ ...attempt, lease });
    },
    exit(...workers: string[]) {
      for (const worker of workers) leases.delete(worker);
    },
  };
}

it.each([200, 4_000])("a search examines only the best of %i workers", count => {
  const w = fleet();
  w.claim(...many(count));
  const [matches, isBetter] = [vi.fn(() => false), vi.fn(() => false)];
  w.search(matches);
  w.search(matches, isBetter);
  expect(matches).toHaveBeenCalledTimes(MAX_EXAMINED);
  expect(isBetter).toHaveBeenCalledTimes(1);
});

it("a busy or recovered peer is found although failing workers have claimed since", () => {
  const w = fleet();
  w.claim("busy", "recovered");
  w.end("failed", "recovered");
  w.pass(MINUTE);
  w.claim(...many(500));
  w.end("failed", ...many(500));
  w.end("done", "recovered");
  expect(["busy", "recovered"].map(w.finds)).toEqual([true, true]);
});

it("among equally healthy peers, the latest claim comes first", () => {
  const w = fleet();
  w.claim("active", ...many(500));
  w.end("failed", ...many(250));
  w.pass(MINUTE);
  w.claim("active");
  w.end("done", ...many(500));
  expect(w.finds("active")).toBe(true);
});

it("a search sees the later of two claims within one second", () => {
  const ranking = new PeerRanking();
  for (const token of [0, 7]) ranking.update("w", 0, { lease: "w", token, atMs: 0, askedMs: 0 });
  const search = { isBetter: () => true, matches: ({ token = 0 }) => token === 7 };
  expect(ranking.some(new Set(["w"]), search)).toBe(true);
});

it("exited workers are examined once before a running peer", () => {
  const [w, exited] = [fleet(), many(MAX_EXAMINED)];
  w.claim("running", "restarted", ...exited);
  w.exit("restarted", ...exited);
  w.finds("running");
  expect(w.finds("running")).toBe(true);
  w.claim("restarted");
  expect(w.finds("restarted")).toBe(true);
});

it("a worker that has no lease between its items remains a peer", () => {
  const w = fleet();
  w.claim("script");
  w.exit("script");
  expect(["other", "script"].map(w.finds)).toEqual([false, true]);
});

it("a new worker removes the records of exited workers that have been inactive for an hour", () => {
  const w = fleet();
  w.claim("old", "running", "last success", "failed lately");
  w.end("done", "old", "last success");
  w.pass(2 * MINUTE);
  w.claim("asked lately");
  w.end("failed", "failed lately");
  w.exit("old", "last success", "failed lately", "asked lately");
  w.pass(HOUR - MINUTE);
  w.claim("new");
  expect(w.owners()).toEqual(["running", "last success", "failed lately", "asked lately", "new"]);
  expect(w.finds("old")).toBe(false);
});
