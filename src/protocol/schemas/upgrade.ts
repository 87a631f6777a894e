/** The last step of an upgrade, which changes the cluster's log format. */
import * as Type from "typebox";
import { count, flag, marked, record } from "./fields.js";

const Format = count("The log format that the cluster uses.");
const OldestRelease = Type.String({
  description: "The oldest release that reads `format`, and to which the cluster can thus return.",
});

export const UpgradeStatusParams = record({});
export const UpgradeStatusResult = record({
  format: Format,
  newestFormat: count("The newest log format that the answering node supports."),
  isPending: flag("Whether finalizing would change the log format."),
  oldestRelease: OldestRelease,
  enables: Type.Array(Type.String(), { description: "What finalizing would enable." }),
  members: Type.Array(
    record({
      id: Type.String(),
      name: marked(
        "plain",
        Type.String({
          "x-holdfast": "text",
          description: "The member's name, or its peer URL if it has no name yet.",
        }),
      ),
      standby: Type.Optional(flag("True for a standby. Otherwise absent.")),
      version: Type.Optional(
        Type.String({ description: "The member's release. Absent if it is unreachable." }),
      ),
      newestFormat: Type.Optional(count("The newest log format that this release supports.")),
    }),
  ),
});

export const FinalizeUpgradeParams = record({
  to: Type.Optional(
    count(
      "The expected log format. Nothing changes if the cluster has reached it, and the call fails if it would open another format.",
      1,
    ),
  ),
});
export const FinalizeUpgradeResult = record({
  format: Format,
  oldestRelease: OldestRelease,
  wasPending: flag("False if the cluster already used that format."),
});
