/** Identifies a caller for the API. The caller's request waits meanwhile, like a call. */
import type { Cancel } from "../../../base/ports.js";
import type { Caller, CallMemory, Proof } from "../../coordinator/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { nobodyAt } from "../../kernel/permissions/caller.js";
import { loading } from "../../kernel/results/failure.js";

interface Login {
  readonly proof: Proof | null;
  readonly address: string;
  readonly memory: CallMemory | undefined;
}

/**
 * Password checks and read barriers stand still during a load. The wait is limited then, because
 * the request may be a write, which would otherwise arrive after the load as if it were new. The
 * check continues, so that a read can use its result (see `Caller.lateLogin`).
 */
export function identify(
  core: ReplicaCore,
  { proof, address, memory }: Login,
  done: (caller: Caller) => void,
): void {
  // The check may outlast the wait, and must then no longer refer to the request.
  let waiter: typeof done | null = done;
  let stopWaiting: Cancel | null = null;
  const finish = (caller: Caller): void => {
    const notify = waiter;
    waiter = null;
    if (notify === null) return;
    if (stopWaiting !== null) memory?.drop();
    stopWaiting?.();
    notify(caller);
  };
  let checked: Caller | null = null;
  const reads: (typeof done)[] = [];
  core.identification.identify(proof, address, caller => {
    checked = caller;
    finish(caller);
    for (const resume of reads.splice(0)) resume(caller);
  });
  if (waiter === null) return;
  memory?.keep();
  const lateLogin = (resume: typeof done): void => {
    if (checked === null) reads.push(resume);
    else resume(checked);
  };
  const giveUp = (): void => finish({ ...nobodyAt(address, loading()), lateLogin });
  stopWaiting = core.loadWaits.add(core.loadWaits.loadMs, giveUp);
}
