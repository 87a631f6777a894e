/**
 * A node's log as its replica uses it. Everything it delivers is checked against the truth first,
 * and every other new snapshot is restored into a fresh machine, which must equal the original.
 */
import type { LogHost, ReplicatedLog, SnapshotSink } from "../../src/log/port/index.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { SnapshotLoader } from "../../src/state/index.js";
import type { SimCluster } from "./cluster.js";

/** Reading one back takes longer than making it. */
const READ_BACK_ONE_IN = 2;

export interface Observer {
  readonly host: (host: LogHost) => LogHost;
  /** The hash of the replica's present state. */
  readonly hash: () => string;
  readonly cluster: SimCluster;
  readonly name: string;
}

export function observed(log: ReplicatedLog, observer: Observer): ReplicatedLog {
  return {
    start: (host, started) => log.start(observer.host(host), started),
    append: (payload, onlyInTerm) => {
      const outcome = log.append(payload, onlyInTerm);
      const { cluster, name } = observer;
      if (outcome.ok) cluster.format.appended(name, outcome.term, payload, log.members());
      return outcome;
    },
    barrier: done => log.barrier(done),
    confirmLeadership: done => log.confirmLeadership(done),
    leadership: () => log.leadership(),
    resumeApplying: () => log.resumeApplying?.(),
    storeCommitIndex: () => log.storeCommitIndex?.(),
    request: (node, question, done) => log.request(node, question, done),
    beginSnapshot: index => {
      const sink = log.beginSnapshot(index);
      const isRead =
        sink !== null && observer.cluster.truth.comparesStates && index % READ_BACK_ONE_IN === 0;
      return isRead ? readBack(sink, index, observer) : sink;
    },
    members: () => log.members(),
    changeMembers: (change, done) => log.changeMembers(change, done),
    transferLeadership: (to, done) => log.transferLeadership(to, done),
    status: () => log.status(),
    stop: done => log.stop(done),
  };
}

function readBack(sink: SnapshotSink, index: number, observer: Observer): SnapshotSink {
  const { truth } = observer.cluster;
  const made = observer.hash();
  const slices: Uint8Array[] = [];
  return {
    write: (slice, next, isUrgent) => {
      slices.push(slice.slice());
      sink.write(slice, next, isUrgent);
    },
    finish: done => {
      const loader = new SnapshotLoader(nodeBytes);
      // At once, for speed: a node that restores a snapshot gets it in pieces.
      const stop = loader.add(Buffer.concat(slices));
      if (stop !== null) truth.fail(`${observer.name}'s snapshot at ${index}: ${stop.message}`);
      const machine = loader.finish();
      truth.count("snapshots read back");
      if (machine.appliedIndex !== index || machine.hash() !== made)
        truth.fail(`${observer.name}'s snapshot at ${index} is not the state it was made of`);
      sink.finish(done);
    },
    abort: () => sink.abort(),
  };
}
