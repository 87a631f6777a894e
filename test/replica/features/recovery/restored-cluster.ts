/** A cluster of real replicas that starts from a restored state, and the steps of a restore. */
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import { SeededRandom } from "../../../../src/base/random.js";
import { createReplica, type Replica } from "../../../../src/replica/index.js";
import {
  type RestoreEntryOptions,
  restoreEntry,
} from "../../../../src/server/offline/restore-entry.js";
import { nodeBytes } from "../../../../src/server/ports/index.js";
import {
  SILENT,
  SnapshotLoader,
  type StateMachine,
  type StateView,
} from "../../../../src/state/index.js";
import { quickSecrets } from "../../../../src/testing/secrets.js";
import { VirtualEventLoop } from "../../../../src/testing/virtual-loop.js";
import { type Asked, Client } from "../../cluster.js";
import { FakeCluster } from "../../fake-log.js";

export interface BackupFile {
  readonly slices: readonly Uint8Array[];
  readonly wallMs: number;
}

export function saved(view: StateView, wallMs: number): BackupFile {
  const slices: Uint8Array[] = [];
  for (let slice = view.next(65_536); slice !== null; slice = view.next(65_536))
    slices.push(slice.slice());
  return { slices, wallMs };
}

export function loaded({ slices }: BackupFile): StateMachine {
  const loader = new SnapshotLoader(nodeBytes);
  for (const slice of slices) loader.add(slice);
  return loader.finish();
}

/** Returns the state that `holdfast backup restore` writes to a member's data directory. */
export function restoredFrom(file: BackupFile, options: Partial<RestoreEntryOptions> = {}) {
  const machine = loaded(file);
  const entry = restoreEntry({ quietMs: 0, wallMs: file.wallMs, ...options });
  machine.apply(machine.appliedIndex + 1, entry, SILENT);
  return saved(machine.snapshot(), file.wallMs);
}

export class RestoredCluster {
  readonly loop = new VirtualEventLoop();
  readonly logs: FakeCluster;
  readonly machines: StateMachine[];
  readonly replicas: Replica[];
  readonly warnings: string[] = [];

  /** There is a member for each of `clockErrorsMs`. No leader is elected yet. */
  constructor(state: BackupFile, wallMs: number, clockErrorsMs: readonly number[]) {
    const { loop } = this;
    loop.shiftWall(wallMs - loop.wallMs());
    const logs = new FakeCluster(loop, clockErrorsMs.length);
    this.logs = logs;
    this.machines = clockErrorsMs.map(() => loaded(state));
    const { appliedIndex } = this.machines[0]!;
    logs.term = 1;
    for (let i = 0; i < appliedIndex; i++)
      logs.committed.push({ term: 1, payload: new Uint8Array(0) });
    this.replicas = logs.logs.map((log, at) => {
      log.handed = appliedIndex;
      log.onTransfer = to => {
        loop.after(5, () => logs.elect(logs.logs.find(({ id }) => id === to)!));
        return null;
      };
      const random = new SeededRandom(wallMs + at);
      return createReplica({
        log,
        clock: {
          monotonicMs: () => loop.monotonicMs(),
          wallMs: () => loop.wallMs() + clockErrorsMs[at]!,
          after: (delayMs, callback) => loop.after(delayMs, callback),
        },
        random,
        bytes: nodeBytes,
        secrets: quickSecrets(random),
        endOfTurn: loop,
        onWarning: message => this.warnings.push(message),
        onFatal: failure => {
          throw new Error(failure.message);
        },
        machine: this.machines[at]!,
      });
    });
    for (const replica of this.replicas) replica.start(() => {});
    loop.settle();
  }

  elect(at = 0): this {
    this.logs.elect(this.logs.logs[at]!);
    return this;
  }

  call<Name extends OperationName>(operation: Name, params: ParamsOf<Name>, at = 0): Asked<Name> {
    return new Client(this.replicas[at]!).call(operation, params);
  }

  /** Runs the loop until the call is answered, and returns the error code or "ok". */
  code(asked: Asked<OperationName>): string {
    this.loop.runUntil(() => asked.outcome !== null, 30_000);
    return asked.outcome?.ok === true ? "ok" : (asked.outcome?.failure.code ?? "no answer");
  }

  result<Name extends OperationName>(asked: Asked<Name>): ResultOf<Name> {
    const code = this.code(asked);
    if (asked.outcome?.ok !== true) throw new Error(code);
    return asked.outcome.result;
  }
}
