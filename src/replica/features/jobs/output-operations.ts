/** Operations on the descriptions of jobs and the output of their attempts. */
import { maskSecrets } from "holdfast-protocol";
import { type CommandResult, NEED, refuse } from "../../../state/index.js";
import { reading, writing } from "../../kernel/calls/call.js";
import { inLog, needing } from "../../kernel/calls/operation.js";
import { jobOutput } from "./output.js";

const stored = (result: CommandResult): { stored: boolean } | null =>
  result.kind === "jobStored" ? { stored: result.stored } : null;

const describe = writing<"job.describe">(
  ({ job, description = "", source = "", private: isPrivate }, { core }) => ({
    kind: "job.describe",
    job,
    description,
    source,
    isPrivate: isPrivate ?? core.machine.state.descriptions.get(job)?.isPrivate ?? false,
  }),
  stored,
);

const attach = writing<"job.attach">(
  ({ key, command = "", output = "", note = "", truncated = false }) => ({
    kind: "job.attach",
    grant: { key },
    note: maskSecrets(note),
    isTruncated: truncated,
    command: maskSecrets(command),
    text: maskSecrets(output),
  }),
  stored,
);

const output = reading<"job.output">(({ core }, params) => {
  const { jobs, slots } = core.machine.state;
  const { job } = params;
  const result = jobOutput(core, params);
  const exists = jobs.get(job) ?? slots.job(job) ?? result.run;
  if (exists === undefined) return refuse("NO_SUCH_JOB", { job });
  return { ...result, ...core.diagnosis.lastKnown() };
});

export const JOB_OUTPUT_OPERATIONS = {
  "job.describe": inLog(describe),
  "job.attach": inLog(attach),
  "job.output": needing<"job.output">(
    ({ job }, permissions) => permissions.name(NEED.read, job),
    output,
  ),
};
