/** Tells the cluster what a job does and where it is declared. A failure never affects the job. */
import { type CallOptions, type Client, HoldfastError } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { printable } from "../frame/output/table.js";
import { lastBytes } from "../held/capture.js";
import { labelOf } from "./label.js";

export interface JobCommand {
  /** The command as the user wrote it: shell text, or a program with its arguments. */
  readonly written: string | readonly string[];
  /** The path and line of a crontab. */
  readonly source?: string;
  /** Whether the command and its output must stay on this host. Undefined keeps the setting. */
  readonly isPrivate: boolean | undefined;
  /** Whether attempts store the whole command. Masking cannot find every secret in arguments. */
  readonly isStored?: boolean | undefined;
}

const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 600_000;
const REFRESH_AFTER_MS = 60_000;

export const descriptionOf = ({ written, isPrivate }: JobCommand): string =>
  isPrivate ? "" : labelOf(written);

/** Resolves with false if another try may succeed, for example once the cluster has room again. */
export async function describe(
  client: Client,
  job: string,
  command: JobCommand,
  options: CallOptions,
): Promise<boolean> {
  try {
    // The description comes from the command, so a job that is already private gets none.
    const isPrivate =
      command.isPrivate ?? (await client.call("job.get", { job, runs: 0 }, options)).private;
    const params = {
      job,
      description: descriptionOf({ ...command, isPrivate }),
      source: lastBytes(printable(command.source ?? ""), LIMITS.textBytes),
      ...(command.isPrivate === undefined ? {} : { private: command.isPrivate }),
    };
    return (await client.call("job.describe", params, options)).stored;
  } catch (error) {
    return error instanceof HoldfastError && error.code === "PERMISSION_DENIED";
  }
}

/** Keeps the description of one worker's job stored until `signal` fires. */
export class Describer {
  readonly #send: () => Promise<boolean>;
  readonly #signal: AbortSignal;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #retry: NodeJS.Timeout | undefined;

  constructor(client: Client, job: string, command: () => JobCommand, signal: AbortSignal) {
    this.#send = () => describe(client, job, command(), { signal });
    this.#signal = signal;
  }

  send(retryMs = FIRST_RETRY_MS): void {
    if (this.#signal.aborted) return;
    this.#sentAtMs = performance.now();
    void this.#send().then(isStored => {
      clearTimeout(this.#retry);
      const again = (): void => this.send(Math.min(2 * retryMs, MAX_RETRY_MS));
      if (!isStored) this.#retry = setTimeout(again, retryMs).unref();
    });
  }

  /** Restores a description that `job forget` has deleted, or that a withdrawn host has replaced. */
  refresh(): void {
    if (performance.now() - this.#sentAtMs >= REFRESH_AFTER_MS) this.send();
  }
}
