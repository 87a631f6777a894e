/**
 * A workload: the client's partition workers share one set, and are stopped and replaced at random.
 *
 * Exclusion: a function's grant is held until the function returns or is told of a loss, even if
 * the function is stuck, and a worker never runs two functions for one partition. Balance: in the
 * liveness phase, the shares become even, and every partition runs on the worker to which it is
 * assigned.
 */
import { type Partition, StuckError } from "../../clients/typescript/core/index.js";
import { inspectPartitions } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import { sometimes } from "./coverage.js";
import { Violation } from "./truth.js";
import { TAKING, tolerate, type Work, type Workload } from "./work.js";

const NAME = "shards";
const SET = { count: 7, settleMs: 400 };
const GRACE_MS = 2000;

export const partitionWorkers: Workload = async (me, work) => {
  const running = new Set<number>();
  const onError = (error: unknown): void => {
    if (error instanceof StuckError) sometimes("a partition's function was stuck");
    if (error instanceof Violation) me.cluster.failure ??= error;
  };
  let stop = new AbortController();
  let isFinished = false;
  const keepWorking = async (): Promise<void> => {
    while (!isFinished) {
      stop = new AbortController();
      await me.client
        .partitions(NAME, SET)
        .work(partition => follow(partition, running, me, work), {
          signal: stop.signal,
          graceMs: GRACE_MS,
          onError,
        })
        .catch(error => error instanceof StuckError || tolerate(error, work, null, me, TAKING));
      // A worker fails without waiting for its stuck functions.
      while (running.size > 0) await me.sleep(100);
      await me.sleep(50 + me.random.below(600));
    }
  };
  const deploy = async (): Promise<void> => {
    while (!work.isOver()) {
      if (me.random.below(25) === 0) stop.abort();
      await me.sleep(200);
    }
    for (let problem = imbalance(me, running); problem !== null; problem = imbalance(me, running)) {
      me.waitsFor = `unbalanced partitions: ${problem}`;
      await me.sleep(100);
    }
    work.count("partitions balanced");
    isFinished = true;
    stop.abort();
  };
  await Promise.all([keepWorking(), deploy()]);
};

async function follow(
  partition: Partition,
  running: Set<number>,
  me: SimClient,
  work: Work,
): Promise<void> {
  const { index, key, name, token } = partition;
  if (running.has(index)) me.cluster.truth.fail(`${me.name} runs two functions for ${name}`);
  running.add(index);
  work.count("partition started");
  const forget = me.believeIn(name, key, () => !partition.lossSignal.aborted);
  const { fenced } = work.resources.of(name);
  while (!partition.signal.aborted) {
    const before = fenced.read(token);
    await me.sleep(1 + me.random.below(300));
    if (before !== null) fenced.write(token, before + 1);
  }
  if (!work.isOver() && me.random.below(8) === 0) await me.sleep(GRACE_MS + 1000);
  if (!partition.lossSignal.aborted) sometimes("a partition was handed over");
  forget();
  running.delete(index);
}

/** Describes what is not balanced yet, or returns null. */
function imbalance({ cluster, name }: SimClient, running: ReadonlySet<number>): string | null {
  const { state } = cluster.truth.machine;
  const set = state.partitions.get(NAME);
  const all = set === undefined ? [] : inspectPartitions(state, set).workers;
  const workers = all.filter(({ joined }) => joined);
  const sizes = workers.map(({ assigned }) => assigned.length);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  if (workers.length > 0 && (total !== SET.count || Math.max(...sizes) - Math.min(...sizes) > 1))
    return `the shares are uneven or incomplete (${sizes})`;
  const behind = all.find(({ assigned, held }) => `${assigned}` !== `${held}`);
  if (behind !== undefined) return `a worker does not hold its share (${JSON.stringify(behind)})`;
  const indexes = `${[...running].sort((a, b) => a - b)}`;
  const runsShare = workers.some(({ owner, held }) => owner === name && `${held}` === indexes);
  return runsShare ? null : `${name} does not run its share (${indexes})`;
}
