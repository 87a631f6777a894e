/** Defines, inspects, pauses and lists the jobs whose schedule is stored in the cluster. */
import type { OperationName, WireResultOf } from "holdfast-protocol";
import { callOptions, checkOptions } from "../arguments.js";
import { asIs, type ClientContext } from "../context.js";
import { HoldfastError } from "../errors.js";
import { pageOf } from "../protocol/parse.js";
import { textOf } from "../protocol/text.js";
import type { Fields } from "../request/call.js";
import type { CallOptions } from "../types.js";
import type { JobInfo, JobRunInfo } from "./job-types.js";
import { present, type ScheduleSettings } from "./settings.js";

const CALL_OPTIONS = callOptions();
const INSPECT_OPTIONS = callOptions("runs");
const PAUSE_OPTIONS = callOptions("why");
const LIST_OPTIONS = callOptions("prefix", "runs");

/** The parameters of `job.define`. */
export type Definition = Fields & { readonly job: string };

export class JobControl {
  readonly job: string;
  protected readonly context: ClientContext;
  protected readonly settings: ScheduleSettings;

  constructor(context: ClientContext, job: string, settings: ScheduleSettings) {
    this.job = job;
    this.context = context;
    this.settings = settings;
  }

  protected definition(): Definition {
    const by = present({ by: this.context.shown.owner });
    return { job: this.job, ...this.settings.forDefinition(), ...by };
  }

  async define(options?: CallOptions): Promise<boolean> {
    return (await this.#call("job.define", this.definition(), options)).changed === true;
  }

  async inspect(options?: CallOptions & { readonly runs?: number }): Promise<JobInfo | null> {
    try {
      return infoOf(await this.#call("job.get", { runs: options?.runs }, options, INSPECT_OPTIONS));
    } catch (error) {
      if (error instanceof HoldfastError && error.code === "NO_SUCH_JOB") return null;
      throw error;
    }
  }

  async *runs(options?: CallOptions): AsyncGenerator<JobRunInfo, void, undefined> {
    for (let before: number | undefined; ; ) {
      const { items, ok } = runsOf(await this.#call("job.runs", { before }, options));
      yield* items;
      before = items.at(-1)?.slot;
      if (ok.more !== true || before === undefined) return;
    }
  }

  async pause(options?: CallOptions & { readonly why?: string }): Promise<boolean> {
    const params = { by: this.context.shown.owner, why: options?.why };
    return (await this.#call("job.pause", params, options, PAUSE_OPTIONS)).changed === true;
  }

  async resume(options?: CallOptions): Promise<boolean> {
    return (await this.#call("job.resume", {}, options)).changed === true;
  }

  async runNow(options?: CallOptions): Promise<WireResultOf<"job.run">> {
    return (await this.#call("job.run", {}, options)) as WireResultOf<"job.run">;
  }

  async forget(options?: CallOptions): Promise<number> {
    return Number((await this.#call("job.forget", {}, options)).forgotten);
  }

  #call(op: OperationName, params: Fields, options?: CallOptions, known = CALL_OPTIONS) {
    checkOptions(options, known);
    const wire = present({ job: this.job, ...params });
    return this.context.request(op, wire, options, asIs) as Promise<Fields>;
  }
}

export async function* listJobs(
  context: ClientContext,
  options: CallOptions & { readonly prefix?: string; readonly runs?: number } = {},
): AsyncGenerator<JobInfo, void, undefined> {
  checkOptions(options, LIST_OPTIONS);
  const { prefix, runs } = options;
  for (let after: unknown; ; ) {
    const params = present({ prefix, runs, after });
    const { items, ok } = await context.request("job.list", params, options, jobsOf);
    yield* items.map(infoOf);
    // The cursor is the name exactly as received, which need not be valid UTF-8.
    after = ok.next ?? items.at(-1)?.job;
    if (ok.more !== true || after === undefined) return;
  }
}

const infoOf = (one: Fields): JobInfo => ({ ...one, job: textOf(one.job) }) as unknown as JobInfo;
const jobsOf = pageOf("jobs", one => one);
const runsOf = pageOf("runs", one => one as unknown as JobRunInfo);
