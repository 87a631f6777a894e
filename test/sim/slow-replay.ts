/**
 * All nodes lose power. One returns quickly; another needs longer to replay its log than an
 * election takes, so it may lead, and receive forwarded commands, before it has started.
 */
import type { SimNode } from "./node.js";
import { Scenario } from "./scenarios.js";

export class SlowReplay extends Scenario {
  protected override tell(leader: SimNode): void {
    const [quick] = this.others(leader);
    if (quick === undefined) return;
    // The quick node misses the last entries, so it cannot win the election.
    this.crash(quick);
    this.after(100 + this.random.below(200), () => {
      for (const node of this.cluster.nodes) this.crash(node);
      const replayMs = 1_500 + this.random.below(1_000);
      this.start(quick);
      this.cluster.note(`start ${leader.name}, which replays its log for ${replayMs} ms`);
      leader.start({ replayMs, rejectsCommands: this.cluster.seed % 2 === 1 });
      this.after(replayMs + 2_000 + this.random.below(4_000), () => this.anew());
    });
  }
}
