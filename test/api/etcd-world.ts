/** Three nodes in virtual time that serve etcd's KV, Lock and Election services. */
import { expect, vi } from "vitest";
import { FairCalls } from "../../src/api/overload/calls.js";
import type { Caller } from "../../src/replica/coordinator/index.js";
import { restoreEntry } from "../../src/server/offline/restore-entry.js";
import { Cluster } from "../replica/cluster.js";
import { type EtcdCall, type EtcdReply, EtcdServices } from "../sim/etcd-endpoint.js";
import { IS_RESTORED } from "./revisions.js";

export const NAME = "report";
export const [OTHER, OWN] = ["1", "2"];

export class World extends Cluster {
  readonly #services = this.replicas.map(({ coordinator }) => {
    const node = { coordinator, clock: this.loop };
    return new EtcdServices({ ...node, calls: new FairCalls(node) });
  });

  /** The client that inspects the lock. */
  observer = this.client();

  /** Unless the cluster is restored, `prepare` runs before the leader has chosen the format. */
  constructor(prepare?: (s: Cluster) => void) {
    super(3, {}, {}, undefined, { areMembersAlike: IS_RESTORED || prepare === undefined });
    if (IS_RESTORED) this.#restore();
    prepare?.(this);
    this.loop.advance(1_000);
    for (const lease of [OTHER, OWN])
      this.result(this.client().call("lease.grant", { lease, ttlMs: 600_000 }));
  }

  #restore() {
    this.log(1).append(restoreEntry({ quietMs: 0, wallMs: this.loop.wallMs() }), null);
    this.loop.settle();
    // The revision jumps with the next entry.
    this.result(this.observer.call("kv.delete", { key: "absent" }));
    expect(`${this.machines[0]?.revision}`).toHaveLength(16);
  }

  async pass(ms = 50) {
    for (let step = 0; step < 25; step++) {
      await new Promise(resolve => setImmediate(resolve));
      this.loop.advance(ms / 25);
    }
  }

  async send(
    node: number,
    call: EtcdCall,
    caller?: Caller,
    ping?: ((replied: () => void) => void) | null,
  ) {
    const sent = { reply: null as EtcdReply | null, cancel: () => {} };
    sent.cancel = this.#services[node - 1]!.call(
      call,
      reply => {
        sent.reply = reply;
      },
      caller,
      ping,
    );
    await this.pass();
    return sent;
  }

  async heal(node: number) {
    this.logs.rejoin(this.log(node));
    await this.pass(10_000);
  }

  /** Delays a node's requests to the leader, until the returned function is called. */
  holdRequests(node: number) {
    const link = vi.spyOn(this.log(node), "request").mockImplementation(() => {});
    return async () => {
      const delayed = [...link.mock.calls];
      link.mockRestore();
      for (const request of delayed) this.log(node).request(...request);
      await this.pass();
    };
  }

  /** Enables access control, and returns a client of node 2 with these verbs on the lock. */
  restrictedUser(verbs: ("lock" | "read" | "write")[]) {
    const [root, ana] = ["root", "ana"].map(user => ({ user, password: "a long password" }));
    for (const user of [root!, ana!]) this.result(this.observer.call("user.add", user));
    this.result(this.observer.call("role.add", { role: "r" }));
    this.result(this.observer.call("role.grant", { role: "r", verbs, prefix: NAME }));
    this.result(this.observer.call("user.grant", { user: "ana", role: "r" }));
    this.result(this.observer.call("auth.configure", { mode: "on" }));
    this.observer = this.known(root!);
    return this.known(ana!, 2);
  }

  /** The leases of the holder and the waiters, in order. */
  get queue() {
    const { holders, waiters } = this.result(this.observer.call("lock.inspect", { name: NAME }));
    return [...holders, ...waiters].map(({ lease }) => lease);
  }
}
