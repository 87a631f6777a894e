/** Records the logs of a release. See "Recorded logs" in test/compat/README.md. */
import { capturedLogs } from "./captured.js";
import { denseLogs } from "./dense-logs.js";
import { bundleReplay, instrument } from "./instrument.js";
import { QUEUE_LOGS } from "./queues.js";
import { boundsLogs, mixedLogs, roomLogs } from "./random-logs.js";
import { RELEASES, type Recording, writeRecording } from "./recording.js";
import { record } from "./scenario.js";
import { scriptedLogs } from "./scripted-logs.js";
import { measure, select } from "./select.js";

/** The total cost of the selected logs, which keeps the replay of a release below 15 s. */
const BUDGET = 75_000_000;

/** `captures` is the folder in which `capture.ts` has saved the entries of tests. */
export async function recordRelease(release: string, captures?: string): Promise<void> {
  const code = instrument(await bundleReplay());
  const queues = record(QUEUE_LOGS);
  const scripted = record(scriptedLogs());
  const candidates = record([
    ...(captures === undefined ? [] : capturedLogs(captures)),
    ...mixedLogs(),
    ...denseLogs(),
    ...boundsLogs(),
    ...roomLogs(),
  ]);

  const measured = ({ logs, fields }: Recording) =>
    logs.map(log => measure(code, log, new Set(fields)));
  const selected = select(measured(candidates), [queues, scripted].flatMap(measured), BUDGET);

  const logs = [...scripted.logs, ...selected.map(({ log }) => log)];
  const fields = new Set([...scripted.fields, ...candidates.fields]);
  writeRecording(new URL(`${release}.queues.logs.br`, RELEASES), queues);
  writeRecording(new URL(`${release}.rules.logs.br`, RELEASES), {
    fields: [...fields].sort(),
    logs,
  });
}
