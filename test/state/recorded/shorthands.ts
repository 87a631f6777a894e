/** Short forms of the commands that the scripted logs use. */
import type {
  AccessChange,
  Command,
  CommandOf,
  PushedItem,
  TxnStep,
} from "../../../src/state/index.js";
import type { LogWriter } from "./log-writer.js";

export const times = <T>(length: number, make: (n: number) => T): T[] =>
  Array.from({ length }, (_, n) => make(n));

/** Adds one entry with all of these commands. */
export const batch = (log: LogWriter, ...commands: Command[]) =>
  log.apply(...commands.map(command => ({ command })));

export function sendAs(log: LogWriter, name: string, ...commands: Command[]): void {
  const caller = { user: log.machine.access.users.get(name)?.id ?? 0, credential: 0 };
  log.apply(...commands.map(command => ({ command, caller })));
}

export const access = (change: AccessChange): Command => ({ kind: "access.change", change });
export const permit = (role: string, from: string, to: string | null, verbs = 127) =>
  access({ kind: "role.permit", role, span: { from, to }, verbs });
export const lease = (id: string): Command => ({ kind: "lease.grant", lease: id, ttlMs: 5_000 });
export const expire = (...leases: string[]): Command => ({
  kind: "lease.expire",
  leases,
  asOfIndex: 2 ** 40,
});
export const limitState = (maxStateBytes: number): Command => ({
  kind: "system.configure",
  maxStateBytes,
});
export const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
export const push = (...items: PushedItem[]): CommandOf<"queue.push"> => ({
  kind: "queue.push",
  name: "q",
  items,
});
export const claim = (limit: number): CommandOf<"queue.claim"> => ({
  kind: "queue.claim",
  name: "q",
  lease: "1",
  limit,
  asksAgain: false,
});
export const acquire = (name: string, lease: string): CommandOf<"lock.acquire"> => ({
  kind: "lock.acquire",
  name,
  lease,
  wait: true,
});

export const JOB: CommandOf<"job.define"> = {
  kind: "job.define",
  job: "a",
  ifAbsent: false,
  by: "",
  definition: {
    cron: "",
    everyMs: 1_000,
    tz: "UTC",
    lateMs: 0,
    overlap: "skip",
    onAbandon: "reclaim",
    retries: 0,
    maxRunMs: 0,
    isExternal: false,
  },
};
