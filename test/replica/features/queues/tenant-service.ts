/** A queue with tenants and one worker, in virtual time. */
import { Situation } from "../../diagnosis/situation.js";

export const name = "hooks";

export class Service extends Situation {
  readonly lease = this.alive("w1");

  configure(settings = {}) {
    return this.do("queue.configuretenants", { name, label: "tenant", ...settings });
  }
  limit(tenant: string, settings: object) {
    return this.do("queue.limittenant", { name, tenant, ...settings });
  }
  push(tenant: string, count = 1) {
    this.do("queue.push", { name, items: Array(count).fill({ value: "", labels: { tenant } }) });
  }
  claim(limit = 100) {
    return this.do("queue.claim", { name, lease: this.lease, limit }).items;
  }
  expectWait(waitMs: number) {
    this.do("diagnosis.expect", { kind: "queue", name, waitMs });
  }
  /** Every 10 s, claims up to `limit` items and completes them or ends them as `outcomeOf` says. */
  work(ms: number, outcomeOf = (_: string): object | null => null, limit = 100) {
    for (let passed = 0; passed < ms; passed += 10_000) {
      for (const { token, labels } of this.claim(limit)) {
        const outcome = outcomeOf(labels?.tenant ?? "");
        if (outcome === null) this.do("queue.ack", { name, token });
        else this.do("queue.nack", { name, token, ...outcome });
      }
      this.pass(10_000);
    }
  }
  codes() {
    return this.findings().map(({ code, severity }) => `${code} ${severity}`);
  }
  finding(code: string) {
    return this.findings().find(one => one.code === code);
  }
}
