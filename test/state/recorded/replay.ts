/** Replays a recorded log, and throws at the first checkpoint that differs. */
import { restored } from "../driver.js";
import { Player } from "./player.js";
import type { Log } from "./recording.js";

/**
 * The machine pauses large commands at every step, and is loaded from its own snapshot at every
 * `reloadInterval`th checkpoint. A reload tests rebuilt indexes, but also repairs stale ones.
 */
export function replayLog(log: Log, fields: ReadonlySet<string>, reloadInterval: number): void {
  const player = new Player(log, field => fields.has(field));
  player.transcript.output.shouldEndSlice = () => true;
  let verified = 0;
  let checkpoints = 0;

  for (const line of log.lines) {
    if ("skip" in line) player.machine.skip([line.skip]);
    else if (!("states" in line)) player.apply(line);
    else {
      const { states, output } = player.checkpoint();
      const { appliedIndex } = player.machine;
      const place = `in entries ${verified + 1} to ${appliedIndex} of the log "${log.name}"`;
      if (states !== line.states) throw new Error(`the state differs ${place}`);
      if (output !== line.output) throw new Error(`a result or an event differs ${place}`);

      verified = appliedIndex;
      if (++checkpoints % reloadInterval === 0) player.machine = restored(player.machine, 4_096);
    }
  }
}
