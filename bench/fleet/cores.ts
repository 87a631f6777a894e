/** Gives the nodes and the drivers separate cores, so that the drivers cannot starve the nodes. */
import { execFileSync } from "node:child_process";

const taskset = (...args: readonly string[]): string =>
  execFileSync("taskset", ["--cpu-list", "--pid", ...args, `${process.pid}`]).toString();

/** Returns the cores that this process may use, from a list such as `0,2-5`. */
function allowedCores(): number[] {
  const [, list = ""] = taskset().split(": ");
  return list.split(",").flatMap(range => {
    const [first = 0, last = first] = range.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
}

export class Cores {
  readonly ofNodes: readonly number[];
  readonly ofDrivers: readonly number[];

  /** The nodes get the first half of the cores, unless all processes share all cores. */
  constructor(areShared: boolean) {
    const all = allowedCores();
    const half = areShared ? 0 : Math.floor(all.length / 2);
    this.ofNodes = half === 0 ? all : all.slice(0, half);
    this.ofDrivers = all.slice(half);
  }

  /**
   * A child inherits its cores from this thread, so a node sees its own cores when it sizes its
   * thread pools. Afterwards, this process and its other children use the drivers' cores.
   */
  startNode<Child>(start: () => Child): Child {
    taskset(this.ofNodes.join());
    const child = start();
    taskset(this.ofDrivers.join());
    return child;
  }
}
