/** Measures one load on a node: first a single request, and then as many as the limits allow. */
import { LIMITS } from "holdfast-protocol";
import type { Load } from "./loads.js";
import { combined, type Reading } from "./node.js";
import type { World } from "./world.js";

/** A flood has at most the size of the data that a node queues for one connection. */
const FLOOD_BYTES = 64 * 1024 * 1024;
/** A flood that keeps the node busy for this much CPU time has shown its longest iteration. */
const FLOOD_MS = 500;
/** A node that is idle for this many polls is assumed to keep the remaining requests waiting. */
const WAITING_POLLS = 10;
/** Like `WAITING_POLLS`, if a response is expected. It may wait for the disk or a thread. */
const PATIENT_POLLS = 2_000;
const SETTLED_POLLS = 2;
const HASHES = 8;

export interface Measurement extends Reading {
  /** The number of requests with each outcome. */
  readonly outcomes: ReadonlyMap<string, number>;
}

/** Sends the requests, and measures until the node has also dealt with the closed connections. */
export async function measure(world: World, load: Load, isFlood: boolean): Promise<Measurement> {
  const { node } = world;
  const { prepare, asUser, waits, hashes } = load.options;
  await prepare?.(world);
  if (prepare !== undefined) await node.watch((_, idlePolls) => idlePolls >= SETTLED_POLLS);
  const target = { url: node.url, token: asUser ? world.userToken : node.token };
  const most = hashes ? HASHES : LIMITS.outstandingRequests;
  const copies = isFlood ? world.scaled(most * world.scale) : 1;
  const amount = { copies, bytes: world.scaled(FLOOD_BYTES * world.scale) };
  const outcomes = new Map<string, number>();
  let answered = 0;
  await node.read();
  const sending = await load.send(world, target, amount, outcome => {
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    answered += 1;
  });
  try {
    // The CPU time that the node used while the requests were encoded must not shorten the flood.
    const before = await node.read();
    const patience = waits || (isFlood && !hashes) ? WAITING_POLLS : PATIENT_POLLS;
    const during = await node.watch(
      ({ busyMs }, idlePolls) =>
        (answered >= sending.count && idlePolls > 0) ||
        idlePolls >= patience ||
        (isFlood && busyMs > world.scaled(FLOOD_MS)),
    );
    // The unanswered requests stay open, so that they compete with this keep-alive.
    const renewed = await node.readAfterKeepAlive();
    const seen = new Map(outcomes);
    sending.close();
    const after = await node.watch((_, idlePolls) => idlePolls >= SETTLED_POLLS);
    return { ...[before, during, renewed, after].reduce(combined), outcomes: seen };
  } finally {
    sending.close();
  }
}
