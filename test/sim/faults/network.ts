/**
 * Faults of the network: broken connections, silence, partitions, slow links, and reordered
 * messages between peers.
 */
import type { MessageFaults } from "../message-faults.js";
import { waysBetween } from "../network.js";
import type { Fault, FaultContext } from "./context.js";

const reset: Fault = context => {
  const [a, b] = [context.host(), context.node().name];
  context.note(`reset ${a} ${b}`);
  context.cluster.network.reset(a, b);
  return a !== b;
};

/** A connection breaks within a frame. */
const cut: Fault = context => {
  const [a, b] = [context.node().name, context.host()];
  const bytes = context.random.below(300);
  context.note(`cut ${a} ${b} after ${bytes}`);
  context.cluster.network.cutAfter(a, b, bytes);
  return a !== b;
};

/** All bytes in one direction are lost. */
const silence: Fault = context => {
  const [a, b] = [context.host(), context.host()];
  if (a === b) return false;
  const ms = context.timeMs();
  context.note(`silence ${a} to ${b} for ${ms}`);
  context.standFor(ms, context.cluster.network.cutOff([[a, b]]), [a, b]);
  return true;
};

/** One node is partitioned from most others: in both directions, or only one. */
const partition: Fault = context => {
  const { name } = context.node();
  const ms = context.timeMs();
  const all = [...context.othersThan(name), ...context.sufferers.hosts()];
  const others = all.filter(() => context.random.below(4) > 0);
  const how = context.pick(["both ways", "both ways", "out", "in"]);
  const ways = waysBetween(name, others).filter(
    ([from]) => how === "both ways" || (from === name) === (how === "out"),
  );
  context.note(`isolate ${name} ${how} from ${others.length} for ${ms}`);
  context.standFor(ms, context.cluster.network.cutOff(ways), [name]);
  return true;
};

/** A new partition every few hundred milliseconds: each host is on one of two sides. */
const shifting: Fault = context => {
  const ms = 1_000 + context.random.below(5_000);
  context.note(`shifting splits for ${ms}`);
  let undo = (): void => {};
  context.standFor(ms, () => undo());
  context.repeatFor(ms, () => {
    undo();
    const hosts = [...context.cluster.names, ...context.sufferers.hosts()];
    const left = hosts.filter(() => context.random.below(2) === 0);
    const right = hosts.filter(host => !left.includes(host));
    undo = context.cluster.network.cutOff(left.flatMap(host => waysBetween(host, right)));
    return 50 + context.random.below(context.byHardness(800, 400, 150));
  });
  return true;
};

/** One direction of a link carries only a few bytes per millisecond. */
const crawl: Fault = context => {
  const [a, b] = [context.host(), context.host()];
  if (a === b) return false;
  const ms = context.timeMs();
  const bytes = 1 + context.random.below(context.byHardness(200, 40, 8));
  context.note(`crawl ${a} to ${b} at ${bytes} for ${ms}`);
  context.standFor(ms, context.cluster.network.letCrawl([a, b], bytes));
  return true;
};

/** Each piece takes longer by a random time. */
const lateBurst: Fault = context => {
  const [a, b] = [context.host(), context.host()];
  if (a === b) return false;
  const ms = context.timeMs();
  const most = 1 + context.random.below(context.byHardness(50, 400, 2_000));
  const draw = (): number => context.random.below(most);
  context.note(`late ${a} to ${b} by up to ${most} for ${ms}`);
  context.standFor(ms, context.cluster.network.makeLate([a, b], draw));
  return true;
};

/** Applies these message faults to the links between all nodes, in both directions, for a while. */
function disorder(context: FaultContext, what: string, how: Partial<MessageFaults>): boolean {
  const { cluster } = context;
  const ways = cluster.names.flatMap(from => context.othersThan(from).map(to => `${from}>${to}`));
  const chosen =
    context.random.below(2) === 0 ? ways : ways.filter(() => context.random.below(2) > 0);
  const ms = 200 + 2 * context.timeMs();
  const none = { lost: 0, twice: 0, swapped: 0, late: 0, mostLateMs: 1 };
  context.note(`messages ${what} on ${chosen.join(" ")} for ${ms}`);
  for (const way of chosen)
    cluster.messageFaults.set(way, { ...none, ...cluster.messageFaults.get(way), ...how });
  context.standFor(ms, () => {
    for (const way of chosen) cluster.messageFaults.delete(way);
  });
  return chosen.length > 0;
}

const lost: Fault = context =>
  disorder(context, "lost", { lost: 1 + context.random.below(context.byHardness(50, 250, 700)) });

const twice: Fault = context =>
  disorder(context, "twice", {
    twice: 1 + context.random.below(context.byHardness(100, 400, 1_000)),
  });

const disordered: Fault = context =>
  disorder(context, "in disorder", {
    swapped: context.random.below(context.byHardness(50, 200, 500)),
    late: 1 + context.random.below(context.byHardness(50, 200, 500)),
    mostLateMs: 1 + context.timeMs(),
  });

/** All clients lose their connections at once, and reconnect. */
const stampede: Fault = context => {
  const { cluster, sufferers } = context;
  const nodes = context.random.below(2) === 0 ? cluster.names : [context.node().name];
  context.note(`stampede to ${nodes.join(" ")}`);
  for (const host of sufferers.hosts()) for (const node of nodes) cluster.network.reset(host, node);
  return true;
};

/**
 * The leader is cut off from the other nodes but not from its clients, and pauses again and again,
 * so that its own ticks are slow to detect that it has lost its majority.
 */
const depose: Fault = context => {
  const node = context.leader();
  if (node === null) return false;
  const { process, name } = node;
  const ms = 2_000 + context.random.below(4_000);
  context.note(`depose ${name} for ${ms}`);
  const ways = waysBetween(name, context.othersThan(name));
  context.standFor(ms, context.cluster.network.cutOff(ways), [name]);
  context.repeatFor(ms, () => {
    if (!process.isAlive) return ms;
    const stallMs = 100 + context.random.below(900);
    process.pause();
    context.cluster.loop.after(stallMs, () => process.resume());
    return stallMs + 1 + context.random.below(60);
  });
  return true;
};

export const NETWORK_FAULTS = {
  reset,
  cut,
  silence,
  partition,
  shifting,
  crawl,
  lateBurst,
  messagesLost: lost,
  messagesTwice: twice,
  messagesDisordered: disordered,
  stampede,
  depose,
} as const;
