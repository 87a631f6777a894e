/**
 * The description of a job, and the command and output of its attempts. Workers store them with
 * calls of their own and ignore failures. If they were fields of `slot.finish`, a rejected text
 * would fail that call, and the finished run would be repeated.
 */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  Consistency,
  count,
  flag,
  Key,
  LastKnown,
  marked,
  record,
  remark,
  Token,
} from "./fields.js";
import { Attempt, DESCRIBED, Job, Run, Slot } from "./job.js";

const longText = (description: string, maxLength: number) =>
  Type.String({ "x-holdfast": "text", maxLength, description });

const OUTPUT = {
  command: Type.Optional(
    marked(
      "plain",
      longText("The command that the attempt ran, or its description.", LIMITS.commandBytes),
    ),
  ),
  output: Type.Optional(
    longText(
      "The end of standard output and standard error, or the stack trace of an error.",
      LIMITS.outputBytes,
    ),
  ),
  truncated: Type.Optional(flag("Whether the beginning of the output was cut off.")),
};

const Missing = Type.Union(
  [
    Type.Literal("running"),
    Type.Literal("private"),
    Type.Literal("dropped"),
    Type.Literal("notStored"),
  ],
  {
    description:
      "Why `output` is absent. `dropped` output was replaced by later output, or gave way to other data. " +
      "`notStored` means that the worker sent none, for example because it is old or its host crashed.",
  },
);

const { progress: _, ...ATTEMPT } = Attempt.properties;
const { slot, lastSlot, state, note } = Run.properties;

const RunWithOutput = record(
  {
    slot,
    lastSlot,
    state,
    note,
    attempts: Type.Array(record({ ...ATTEMPT, ...OUTPUT, missing: Type.Optional(Missing) }), {
      description: "The last 20 attempts, oldest first.",
    }),
  },
  "Absent if the job has no such record.",
);

export const JOB_OUTPUT_OPERATIONS = {
  "job.describe": {
    description:
      "Stores the description of a defined job. Omitted texts are cleared. `private` stays until it is set to false, and deletes the job's stored output.",
    params: record({ job: Job, ...DESCRIBED }),
    result: record({ stored: flag("False while the cluster is being upgraded, or is full.") }),
    errors: ["NO_SUCH_JOB", "STATE_FULL"],
  },
  "job.attach": {
    description:
      "Stores the command and output of an attempt whose claim is still held, and masks obvious secrets. Send it before `slot.finish`, and ignore failures.",
    params: record({
      key: Key,
      ...OUTPUT,
      note: Type.Optional(remark("The attempt's note if its claim ends without an outcome.")),
    }),
    result: record({
      stored: flag("False if the job is private, there is no room, or an upgrade is in progress."),
    }),
    errors: ["NOT_HELD", "NO_SUCH_GRANT", "NOT_A_CLAIM"],
  },
  "job.output": {
    description:
      "Returns one run with the commands and output of its attempts. The default is the run whose attempt ended last.",
    params: record({
      job: Job,
      slot: Type.Optional(count("Return the record of this scheduled time.")),
      failed: Type.Optional(flag("Without `slot`, consider only failed and abandoned attempts.")),
      consistency: Type.Optional(Consistency),
    }),
    result: record({
      job: Job,
      ...DESCRIBED,
      run: Type.Optional(RunWithOutput),
      kept: Type.Array(record({ slot: Slot, token: Token, state: ATTEMPT.state }), {
        description: "The job's attempts whose output is stored, oldest first.",
      }),
      lastKnown: Type.Optional(LastKnown),
    }),
    errors: ["NO_SUCH_JOB"],
  },
} as const;
