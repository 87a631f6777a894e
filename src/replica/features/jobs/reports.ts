/** Serves `job.report`. */
import { writing } from "../../kernel/calls/call.js";
import { storedDefinition } from "./definition.js";

export const reportDeclaration = writing<"job.report">(
  params => {
    const definition = storedDefinition(params);
    if ("code" in definition) return definition;
    const { job, lease, fingerprint = "" } = params;
    return { kind: "job.report", job, lease, definition, fingerprint };
  },
  result => (result.kind === "jobChanged" ? { stored: result.changed } : null),
);
