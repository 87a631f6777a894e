/** A cluster whose members can stand in for an earlier release. */
import { RPC } from "../../src/replica/kernel/rpc/wire.js";
import { BASE_ENTRY_FORMAT } from "../../src/state/index.js";
import { Cluster } from "./cluster.js";

export class MixedCluster extends Cluster {
  /** The members that report `oldFormat`, and do not answer the request to open a format. */
  readonly old: Set<number>;
  /** The members that are not running. */
  readonly down = new Set<number>();

  constructor(old: readonly number[], nodes = 3, oldFormat: number = BASE_ENTRY_FORMAT) {
    super(nodes, {}, {}, undefined, { areMembersAlike: false });
    this.old = new Set(old);
    this.logs.askFate = (_from, { id }, [, code]) =>
      this.down.has(id) || (code === RPC.openFormat && this.old.has(id)) ? "lose" : "deliver";
    for (const log of this.logs.logs) {
      const request = log.request.bind(log);
      log.request = (node, question, done) =>
        request(node, question, answer => {
          const isOld = answer !== null && question[1] === RPC.entryFormat && this.old.has(node);
          done(isOld ? Uint8Array.of(oldFormat) : answer);
        });
    }
  }

  /** Returns a cluster that began with the older release, and whose members are all upgraded. */
  static upgraded(nodes = 3, oldFormat?: number): MixedCluster {
    const s = new MixedCluster([nodes], nodes, oldFormat);
    s.loop.advance(1_000);
    s.put();
    s.old.clear();
    return s;
  }

  /** The distinct formats of the committed entries, in the order of their first use. */
  get formats(): number[] {
    return [...new Set(this.logs.committed.flatMap(({ payload }) => [...payload.subarray(0, 1)]))];
  }

  /** Writes a key after any periodic work has had its chance, and returns `formats`. */
  put(node = 1): number[] {
    this.loop.advance(10_000);
    this.result(this.client(node).call("kv.put", { key: "k", value: "v" }));
    return this.formats;
  }
}
