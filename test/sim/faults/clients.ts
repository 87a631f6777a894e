/**
 * Faults of clients: they stall, are suspended, crash, also while they hold locks, lose their
 * connection for longer than a lease, and see a connection break that its node considers open.
 */
import { waysBetween } from "../network.js";
import type { Fault, FaultContext } from "./context.js";

function stall(context: FaultContext, sleeps: boolean): boolean {
  const client = context.client();
  if (client === null) return false;
  const { process, name } = client;
  const ms = context.timeMs();
  context.note(`${sleeps ? "suspend" : "pause"} ${name} for ${ms}`);
  process.pause();
  context.cluster.loop.after(ms, () => {
    if (sleeps) process.sleptFor(ms);
    process.resume();
  });
  return true;
}

const killClient: Fault = context => {
  const client = context.client();
  if (client !== null) context.sufferers.killClient(client);
  return client !== null;
};

/** Chooses among those that consider a lock held. */
const killHolder: Fault = context => {
  const holders = context.sufferers.clients().filter(client => client.holds);
  const client = context.pick(holders);
  if (client !== undefined) context.sufferers.killClient(client);
  return client !== undefined;
};

/** The client is isolated for longer than its lease, and returns with the same identity. */
const loseClient: Fault = context => {
  const client = context.client();
  if (client === null) return false;
  const ms = 1_000 + context.random.below(context.byHardness(1_500, 4_000, 8_000));
  context.note(`${client.name} is away for ${ms}`);
  const ways = waysBetween(client.name, context.cluster.names);
  context.standFor(ms, context.cluster.network.cutOff(ways));
  return true;
};

/**
 * Only the client sees its connections break, as when a gateway loses its table. The client resends
 * its requests while the nodes still serve the first copies.
 */
const halfOpen: Fault = context => {
  const client = context.client();
  const closeAtNodes = client?.dropConnections() ?? null;
  if (client === null || closeAtNodes === null) return false;
  const ms = 1 + context.random.below(context.byHardness(500, 4_000, 12_000));
  context.note(`${client.name} drops its connections, which stay open for ${ms}`);
  context.standFor(ms, closeAtNodes);
  return true;
};

export const CLIENT_FAULTS = {
  pauseClient: (context: FaultContext) => stall(context, false),
  suspendClient: (context: FaultContext) => stall(context, true),
  killClient,
  killHolder,
  loseClient,
  halfOpen,
} as const;
