/**
 * Faults of processes: nodes are killed, lose power or stop in order, between any two steps, while
 * they start, one after the other or all at once, and restart with the same or other limits.
 */
import { randomStream } from "../../../src/base/random.js";
import type { SimNode } from "../node.js";
import { drawNode, nodeLimitsOf } from "../settings.js";
import { BOUNDARIES, Trap } from "../trap.js";
import type { Fault, FaultContext } from "./context.js";

const WAYS = ["kill", "crash", "vanish"] as const;
type Way = (typeof WAYS)[number];

function end(node: SimNode, way: Way): void {
  if (way === "kill") node.kill();
  else node.crash(way === "vanish");
}

const ended =
  (way: Way): Fault =>
  context => {
    const node = context.node();
    if (!node.isUp) return false;
    context.note(`${way} ${node.name}`);
    end(node, way);
    context.startLater(node);
    return true;
  };

const crashAll: Fault = context => {
  context.note("crash of all");
  for (const node of context.cluster.nodes) {
    if (!node.isUp) continue;
    node.crash(false);
    context.startLater(node);
  }
  return true;
};

/** The event loop is paused. */
const pause: Fault = context => {
  const node = context.upNode();
  if (node === null) return false;
  const { process } = node;
  const ms = context.timeMs();
  context.note(`pause ${node.name} for ${ms}`);
  process.pause();
  context.standFor(ms, () => process.resume(), [node.name]);
  return true;
};

/** An overloaded machine: one node or all run for only a few milliseconds at a time. */
const starve: Fault = context => {
  const ms = 1_000 + context.random.below(6_000);
  const nodes = context.random.below(2) === 0 ? context.cluster.nodes : [context.node()];
  const most = context.byHardness(30, 150, 600);
  context.note(`starve ${nodes.map(({ name }) => name).join(" ")} for ${ms}, up to ${most} each`);
  for (const node of nodes)
    context.repeatFor(ms, () => {
      const stallMs = 1 + context.random.below(most);
      if (node.isUp) {
        const { process } = node;
        process.pause();
        context.cluster.loop.after(stallMs, () => process.resume());
      }
      return stallMs + context.random.below(10);
    });
  return true;
};

/** An orderly stop, of the leader if there is one. */
const stop: Fault = context => {
  const node = context.leader() ?? context.node();
  if (!node.isUp || node.stopping) return false;
  stopThen(context, node, () => context.startLater(node));
  return true;
};

function stopThen(context: FaultContext, node: SimNode, stopped: () => void): void {
  context.note(`stop ${node.name}`);
  node.stop(() => {
    context.note(`stopped ${node.name}`);
    if (context.isOver) context.start(node);
    else stopped();
  });
}

/** Restarts all nodes in order, each when the one before is back, as in an upgrade. */
const rolling: Fault = context => {
  const names = [...context.cluster.nodes];
  const next = (): void => {
    const node = names.shift();
    if (node === undefined || context.isOver) return;
    if (!node.isUp || node.stopping) next();
    else
      stopThen(context, node, () => {
        context.start(node);
        whenBack(context, node, next);
      });
  };
  context.note("rolling restart");
  next();
  return true;
};

function whenBack(context: FaultContext, node: SimNode, then: () => void): void {
  context.later(50, () => {
    const { truth } = context.cluster;
    const applied = node.log?.status().appliedIndex ?? 0;
    if (node.isUp && applied >= truth.index) then();
    else whenBack(context, node, then);
  });
}

/** The process ends at the n-th step of a kind from now. */
const crashAtStep: Fault = context => {
  const node = context.upNode();
  if (node === null || node.trap !== null) return false;
  arm(context, node, context.byHardness(300, 60, 12), () => context.startLater(node));
  return true;
};

/** The process ends while it recovers, or just after. */
const crashAtStart: Fault = context => {
  const node = context.node();
  if (node.stopping) return false;
  crashIntoStart(context, node, () => context.startLater(node));
  return true;
};

/** The process ends again and again. */
const crashLoop: Fault = context => {
  const node = context.node();
  if (node.stopping) return false;
  let left = 2 + context.random.below(context.byHardness(3, 6, 12));
  const next = (): void => {
    left -= 1;
    if (left === 0) context.startLater(node);
    else context.later(1 + context.random.below(50), () => crashIntoStart(context, node, next));
  };
  next();
  return true;
};

function crashIntoStart(context: FaultContext, node: SimNode, struck: () => void): void {
  if (node.isUp) {
    context.note(`crash ${node.name}`);
    node.crash(false);
  }
  context.start(node);
  if (node.isUp) arm(context, node, 40, struck);
}

function arm(context: FaultContext, node: SimNode, mostSteps: number, struck: () => void): void {
  const boundary = context.pick(BOUNDARIES) as (typeof BOUNDARIES)[number];
  const steps = 1 + context.random.below(mostSteps);
  const way = context.pick(WAYS) as Way;
  context.note(`${way} ${node.name} ${boundary} ${steps}`);
  const trap = new Trap(boundary, steps, () => {
    context.note(`${way} ${node.name}, ${boundary}`);
    context.cluster.truth.count(`crash ${boundary}`);
    end(node, way);
    if (context.isOver) context.cluster.loop.after(1, () => context.start(node));
    else struck();
  });
  node.trap = trap;
  context.standFor(20_000, () => {
    if (node.trap === trap) node.trap = null;
  });
}

/** Restarts the node with other limits, as an operator or a new version may choose them. */
const otherLimits: Fault = context => {
  const node = context.node();
  // Small limits would block a slow cluster: see slow.ts.
  if (!node.isUp || node.stopping || context.cluster.truth.isSlow) return false;
  context.note(`other limits for ${node.name}`);
  const random = randomStream(context.random.below(2 ** 32), "limits");
  node.limits = nodeLimitsOf({ ...context.cluster.drawn, ...drawNode(random) });
  end(node, context.random.below(2) === 0 ? "kill" : "crash");
  context.startLater(node);
  return true;
};

/**
 * Upgrades the node to a version that is incompatible with the others, and back. Its data directory
 * is unchanged.
 */
const laterVersion: Fault = context => {
  const node = context.node();
  if (!node.isUp || node.stopping || node.isLater) return false;
  const ms = 500 + context.timeMs();
  let isBack = false;
  const goBack = (): void => {
    isBack = true;
    node.isLater = false;
    if (!node.isUp || node.stopping) return;
    context.note(`${node.name} goes back to this version`);
    node.kill();
    context.cluster.loop.after(1, () => context.start(node));
  };
  context.standFor(ms, goBack, [node.name]);
  stopThen(context, node, () => {
    if (!isBack) context.note(`${node.name} is upgraded`);
    node.isLater = !isBack;
    context.start(node);
  });
  return true;
};

export const PROCESS_FAULTS = {
  kill: ended("kill"),
  crash: ended("crash"),
  vanish: ended("vanish"),
  crashAll,
  pause,
  starve,
  stop,
  rolling,
  crashAtStep,
  crashAtStart,
  crashLoop,
  otherLimits,
  laterVersion,
} as const;
