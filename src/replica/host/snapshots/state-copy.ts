/**
 * A point-in-time copy of the state for a backup. The copy is taken in constant time after a read
 * barrier, and is read slice by slice while the cluster keeps running.
 */

import type { Failure, StateCopy } from "../../coordinator/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import type { ReadTask } from "../../kernel/reads/reads.js";
import { copyAborted } from "./held-copies.js";

export class CopyState implements ReadTask {
  readonly #core: ReplicaCore;
  readonly #done: (copy: StateCopy | Failure) => void;

  constructor(core: ReplicaCore, done: (copy: StateCopy | Failure) => void) {
    this.#core = core;
    this.#done = done;
  }

  run(): void {
    this.#answer(copyOf(this.#core));
  }

  fail(failure: Failure): void {
    this.#answer(failure);
  }

  #answer(answer: StateCopy | Failure): void {
    this.#core.outbox.post({ deliver: () => this.#done(answer) });
  }
}

function copyOf({ clusterId, copies, machine, log, version, wall }: ReplicaCore): StateCopy {
  const copy = copies.hold("backup", machine.snapshot());
  const { name } = log.status();
  const members = log.members();
  return {
    clusterId: clusterId.get(),
    node: name,
    version,
    index: machine.appliedIndex,
    revision: machine.revision,
    wallMs: wall.nowMs(),
    members: members.map(({ name: member, peerUrls }) => ({ name: member, peerUrls })),
    next: maxBytes => (copy.view === null ? copyAborted("backup") : copy.view.next(maxBytes)),
    release: copy.release,
  };
}
