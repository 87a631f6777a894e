/** Workloads of an election: candidates, and observers that must skip no leader. */
import type { Leader } from "../../clients/typescript/core/index.js";
import type { Grant } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import { ABORTED, abortAfter, endWhen, TAKING, tolerate, type Workload } from "./work.js";

const BOSS = "boss";

/** Campaigns, proclaims, resigns. */
export const elections: Workload = async (me, work) => {
  const election = me.client.election(BOSS);
  while (!work.isOver()) {
    try {
      const signal = abortAfter(me, 500 + me.random.below(4_000));
      const campaign = {
        key: election.name,
        value: me.sized(`campaign:${me.name}:${work.nextNumber()}`),
      };
      const standing = election.campaign(campaign.value, { signal });
      const leadership = await work.history.lead(me, campaign, standing);
      const forget = me.believe(leadership);
      work.count("elected");
      try {
        await me.sleep(me.random.below(200));
        const value = me.sized(`once:${me.name}:${work.nextNumber()}`);
        await leadership
          .proclaim(value)
          .catch(error => tolerate(error, work, value, me, ["NOT_HELD"]));
        await work.history.resign(me, leadership, () => me.release(leadership));
      } finally {
        forget();
      }
      if (me.random.below(3) === 0) await work.history.leader(me, election.name, election.leader());
    } catch (error) {
      tolerate(error, work, null, me, TAKING);
    }
    await me.sleep(me.random.below(100));
  }
};

/** Observes the election: must see every leader once, in order. */
export const observers: Workload = async (me, work) => {
  while (!work.isOver()) {
    const controller = new AbortController();
    const observation = new Observation(me);
    const isDone = (): boolean => observation.isCaughtUp;
    const giveUp = endWhen(me, work, isDone, () => controller.abort(ABORTED));
    try {
      const { signal } = controller;
      for await (const leader of me.client.election(BOSS).observe({ signal })) {
        observation.came(leader);
        work.count("observed");
      }
    } catch (error) {
      tolerate(error, work, null, me, ["HISTORY_GONE"]);
    } finally {
      giveUp();
    }
    await me.sleep(me.random.below(100));
  }
};

/** Compares what one observer reports with the actual leaders. */
class Observation {
  readonly #me: SimClient;
  /** The newest grant when the observation was requested; grants are identified by their number. */
  readonly #newestThen: number;
  /** The newest grant when the first report came: every later one must be reported. */
  #newestAtFirst: number | null = null;
  #reign = -1;
  #valueAt = -1;
  /** The present leader by the last report; null: none. */
  #present: string | null = null;

  constructor(me: SimClient) {
    this.#me = me;
    this.#newestThen = this.#reigns.length - 1;
  }

  came(leader: Leader | null): void {
    const isAnew = this.#mayBeginAnew;
    if (isAnew) this.#newestAtFirst = this.#reigns.length - 1;
    this.#newestAtFirst ??= this.#reigns.length - 1;
    this.#present = leader?.key ?? null;
    if (leader === null) return;
    const { cluster, name } = this.#me;
    const { key, token, value } = leader;
    const before = this.#reign;
    const at = this.#reigns.findIndex(grant => grant.token === token && grant.key === key);
    if (at < 0) cluster.truth.fail(`${name} observes ${key}, who never led`);
    if (before < 0 && at < this.#newestThen)
      cluster.truth.fail(`${name} observes ${key} first, who had been followed`);
    if (before < 0 && at > this.#newestAtFirst + 1)
      cluster.truth.fail(`${name} observes ${key} first, who was not the next`);
    if (before >= 0 && at !== before && at !== before + 1 && !(isAnew && at > before))
      cluster.truth.fail(`${name} observes ${key} after ${this.#reigns[before]?.key}`);
    const valueAt = cluster.truth.keys
      .of(key)
      .findIndex(told => told.kind === "put" && told.value === value);
    if (valueAt < 0) cluster.truth.fail(`${name} observes ${value}, which ${key} never said`);
    if (at === before && valueAt < this.#valueAt)
      cluster.truth.fail(`${name} observes ${value} of ${key} after what came later`);
    this.#reign = at;
    this.#valueAt = valueAt;
  }

  /**
   * The revision at which it resumes may be compacted: then it continues with the present leader,
   * and skips the leaders in between. A suspended client reads its reports late, so that revision
   * is only known to follow the last reported grant.
   */
  get #mayBeginAnew(): boolean {
    const { oldestRevision } = this.#me.cluster.truth.machine;
    const { token = 0 } = this.#reigns[Math.max(this.#reign, this.#newestThen)] ?? {};
    return this.#newestAtFirst !== null && oldestRevision > token + 1;
  }

  /** The observation runs, has the present leader, and has missed none since its first report. */
  get isCaughtUp(): boolean {
    if (this.#newestAtFirst === null) return false;
    if (this.#present !== this.#me.cluster.truth.holder(BOSS)) return false;
    const newest = this.#reigns.length - 1;
    // After a restart it does not repeat its last report, for example that there is no leader.
    return newest <= this.#newestAtFirst || newest === this.#reign || this.#mayBeginAnew;
  }

  get #reigns(): readonly Grant[] {
    return this.#me.cluster.truth.grantsOf(BOSS);
  }
}
