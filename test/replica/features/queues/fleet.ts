/** Two workers of one queue, whose attempts the test plays one at a time. */
import { Situation } from "../../diagnosis/situation.js";

export const name = "videos";

export class Fleet extends Situation {
  readonly leases = { bad: this.alive("bad"), good: this.alive("good") };

  push(count = 1): void {
    this.do("queue.push", { name, items: Array.from({ length: count }, () => ({ value: "" })) });
  }

  claim(who: "bad" | "good", limit = 1) {
    return this.do("queue.claim", { name, lease: this.leases[who], limit });
  }

  /** `b` fails the next item on the worker "bad", and `B` completes it. `g` and `G` use "good". */
  play(steps: string): this {
    for (const step of steps) {
      const who = /b/i.test(step) ? "bad" : "good";
      if (this.do("queue.inspect", { name }).ready === 0) this.push();
      const { token } = this.claim(who).items[0]!;
      if (step === step.toUpperCase()) this.do("queue.ack", { name, token });
      else this.do("queue.nack", { name, token, delayMs: 0, error: "ffmpeg: not found" });
    }
    return this;
  }

  /** Returns the workers that `queue.inspect` marks as failing. */
  named(): string[] {
    const { recentWorkers = [] } = this.do("queue.inspect", { name, workers: true });
    return recentWorkers.filter(({ isFailing }) => isFailing).map(({ owner }) => owner);
  }

  /** Makes a claim, and gives the item back. */
  verdict(who: "bad" | "good" = "bad") {
    this.push(2);
    const result = this.claim(who, 2);
    for (const { token } of result.items) this.do("queue.nack", { name, token, outcome: "return" });
    return result;
  }
}
