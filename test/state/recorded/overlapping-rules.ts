/** Logs in which the rules of two features apply to the same command. */
import { type Command, SINCE } from "../../../src/state/index.js";
import { FIRST_CHANGES } from "../random/access-changes.js";
import { commandsOf } from "../random/commands.js";
import { Dice } from "../random/dice.js";
import { Subjects } from "../random/subjects.js";
import type { LogWriter } from "./log-writer.js";
import type { Scenario } from "./scenario.js";
import {
  access,
  acquire,
  batch,
  claim,
  expire,
  lease,
  limitState,
  push,
  sendAs,
  times,
  txn,
} from "./shorthands.js";

const STATE_BYTES = 200_000;
const RESERVE_BYTES = STATE_BYTES / 16;
const RESPONSE_KEPT_MS = 10;

/** Grows the state with leases, which are admitted after data is rejected. */
function fillReserve(log: LogWriter, part: number): void {
  while (log.machine.counters().stateBytes < STATE_BYTES + part * RESERVE_BYTES)
    if (log.send(lease(log.machine.appliedIndex.toString(16))).kind === "refused") return;
}

function oneOfEachKind(log: LogWriter): Command[] {
  const commands = times(5_000, commandsOf(new Subjects(new Dice(1), () => log.machine), true));
  return [...new Map(commands.map(command => [command.kind, command])).values()];
}

const responsesInReserve = (part: number): Scenario => ({
  name: `stored responses when ${part} of the reserve is used`,
  limits: { historyRevisions: 3, requestWindowPerClient: 64, idempotencyKeptMs: RESPONSE_KEPT_MS },
  hashInterval: 100,
  write(log) {
    const commands = oneOfEachKind(log);
    const put = (key: string, bytes: number) =>
      log.send({ kind: "kv.put", key, value: "v".repeat(bytes) });
    const read = (client: string, number: number, key: string) =>
      log.apply({
        command: txn({ op: "range", query: { span: { key } } }),
        request: { client: client.repeat(16), number, low: 0 },
      });

    // Tables below 4 KiB always have room.
    put("large", 5_000);
    put("medium", 1_000);
    read("1", 1, "large");
    times(12, n => read("2", n + 1, "absent"));
    log.send(limitState(STATE_BYTES));
    put("rest", STATE_BYTES - log.machine.counters().stateBytes - 1_000);
    fillReserve(log, part);
    // Only responses in an existing window can pass the ceiling of leases.
    if (part > 7 / 8) times(4, n => read("1", n + 2, "absent"));

    // A skipped command needs room for its response, but cannot make room.
    for (const command of commands) {
      const step = { command, request: { key: command.kind, fingerprint: "f" } };
      log.skip([step], 1, "");
      log.apply(step);
      log.wait(RESPONSE_KEPT_MS + 1);
    }

    times(2, () => read("2", 13, "medium"));
    read("2", 1, "absent");
  },
});

const revocationDuringNotice: Scenario = {
  name: "yields and breaks before, during and after a revocation",
  write(log) {
    const role = (kind: "user.grant" | "user.revoke") => access({ kind, user: "ana", role: "r" });
    batch(log, ...FIRST_CHANGES.map(access));

    for (const breaks of [false, true])
      for (const isGrantedAgain of [false, true])
        for (const position of [0, 1, 2]) {
          sendAs(log, "ana", lease("1"), acquire("l", "1"));
          const grant = { key: log.state.kv.values("", null)[0]?.key ?? "" };
          const notice: Command = breaks
            ? { kind: "lock.break", grant, afterMs: 90_000, by: "b" }
            : { kind: "lock.yield", grant, graceMs: 90_000, by: "b" };
          const changes = [role("user.revoke"), ...(isGrantedAgain ? [role("user.grant")] : [])];
          for (const command of changes.toSpliced(position, 0, notice)) log.send(command);

          for (const ms of [0, 60_000, 30_000]) {
            log.wait(ms);
            log.apply();
            log.checkpoint();
          }
          batch(log, expire("1"), role("user.grant"));
        }
  },
};

const expiryWithClaims: Scenario = {
  name: "claims count against the keys that one expiry may remove",
  limits: { maxKeysPerCommand: 4 },
  write(log) {
    log.format = SINCE.reserve;
    log.send(push(...times(9, () => ({ value: "" }))));
    for (const count of [2, 3, 4]) {
      batch(log, lease("1"), lease("2"), claim(count), acquire("l", "2"));
      times(2, () => log.send(expire("1", "2")));
    }
  },
};

export const OVERLAPPING_RULES: readonly Scenario[] = [
  // Each part lies between the ceilings of two purposes.
  ...[0.1, 0.26, 0.4, 0.6, 0.9].map(responsesInReserve),
  revocationDuringNotice,
  expiryWithClaims,
];
