/** The benchmarks whose figures are published, and the options with which they run. */

export interface Part {
  /** The name of the benchmark, and of its file in `results/`. */
  readonly name: string;
  readonly options: readonly string[];
  /** The options for `--quick`, which only shows that the benchmark works. */
  readonly quick: readonly string[];
  /** The usual duration on two cores. */
  readonly seconds: number;
  /** The other systems that the result must include. */
  readonly peers: readonly string[];
}

/** `core` compares the interfaces, so `load` needs only the workloads of the other systems. */
const LOADS = "--only=put,get/8,lock-cycle,hand-over/8,etcd-mutex/8";
/** Each selection takes a minute and a half, so similar cases and routes are left out. */
const FAULTS = "--cases=leader-vanishes,leader-freezes,follower-cut-off,loss-5,loss-20";

export const PARTS = [
  {
    name: "core",
    options: ["--variant=one"],
    quick: ["--variant=one", "--quick"],
    seconds: 900,
    peers: ["etcd", "etcd3", "python", "go", "java"],
  },
  {
    name: "load",
    options: [LOADS],
    quick: [LOADS, "--rounds=1", "--measure-ms=300", "--warm-up-ms=100"],
    seconds: 970,
    peers: ["etcd", "zookeeper", "java", "redlock", "redis", "go"],
  },
  { name: "failover", options: ["--kills=25"], quick: ["--kills=1"], seconds: 100, peers: [] },
  {
    name: "silent-faults",
    options: [
      ...["--systems=holdfast", FAULTS, "--routes=list,haproxy"],
      ...["--etcd-cases=leader-vanishes,loss-20", "--trials=3"],
    ],
    quick: ["--systems=holdfast", "--cases=leader-vanishes", "--routes=list,haproxy"],
    seconds: 900,
    peers: ["go", "haproxy"],
  },
  {
    name: "mixed",
    options: ["--seconds=6"],
    quick: ["--seconds=1", "--only=small writes"],
    seconds: 200,
    peers: [],
  },
  {
    name: "fleet",
    options: ["--go", "--clients=10000", "--repeat=3", "--every-s=30"],
    quick: ["--go", "--clients=30", "--ttl-s=5"],
    seconds: 100,
    peers: ["go"],
  },
  {
    name: "jobs",
    options: [],
    quick: ["--jobs=3", "--warm-up-s=1", "--seconds=2", "--burst-jobs=20", "--burst-every-s=1"],
    seconds: 115,
    peers: [],
  },
  {
    name: "queue-rates",
    options: ["--items=20000"],
    quick: ["--items=200", "--rounds=1", "--warm-up-rounds=1"],
    seconds: 60,
    peers: ["bullmq", "redis"],
  },
  {
    name: "python",
    options: [],
    quick: ["--rounds=1", "--measure-ms=300", "--warm-up-ms=300"],
    seconds: 75,
    peers: ["python", "kazoo", "zookeeper", "redis-py", "redis"],
  },
  {
    name: "idle",
    options: ["--settle-ms=90000"],
    quick: ["--settle-ms=500", "--measure-ms=1000"],
    seconds: 115,
    peers: ["etcd"],
  },
] as const satisfies readonly Part[];

export type PartName = (typeof PARTS)[number]["name"];
