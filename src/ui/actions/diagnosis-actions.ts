/** Actions that affect only the diagnosis: mutes, and declarations of what is normal. */
import { LIMITS, type WireResultOf } from "holdfast-protocol";
import { access, may } from "../access.js";
import { hf } from "../connection.js";
import type { Text } from "../words.js";
import type { Action, Field } from "./action.js";

export type Finding = WireResultOf<"diagnosis.list">["findings"][number];
type Expected = WireResultOf<"diagnosis.explain">["uses"][number]["expected"];

export const isOfCluster = (kind: Finding["kind"]): boolean =>
  kind === "cluster" || kind === "member";

export const mayMute = ({ kind, name }: Finding): boolean =>
  isOfCluster(kind) ? access.value.mayAll : may(["configure"], name);

export const mute = ({ kind, name, code }: Finding): Action => ({
  title: "Mute the finding",
  name,
  isOfCluster: isOfCluster(kind),
  effects: ["The finding stays visible, but triggers no alerts until the mute expires."],
  verb: "Mute",
  reason: "wanted",
  fields: [
    {
      name: "hours",
      label: "Duration, in hours",
      kind: "number",
      value: "8",
      range: [0.01, LIMITS.muteMaxMs / 3_600_000],
    },
  ],
  run: async ({ by, why, values }) => {
    const forMs = Math.round(Number(values["hours"]) * 3_600_000);
    await hf().call("diagnosis.mute", {
      kind,
      name,
      code,
      forMs,
      why,
      ...(by === "" ? {} : { by }),
    });
    return "The finding is muted.";
  },
});

export const unmute = ({ kind, name, code, muted }: Finding): Action => ({
  title: "Unmute the finding",
  name,
  isOfCluster: isOfCluster(kind),
  effects: [
    muted?.allCodes === true
      ? "All findings about this name can trigger alerts again."
      : "The finding can trigger alerts again.",
  ],
  verb: "Unmute",
  run: async () => {
    await hf().call("diagnosis.unmute", {
      kind,
      name,
      ...(muted?.allCodes === true ? {} : { code }),
    });
    return "The finding is no longer muted.";
  },
});

const minutes = (name: string, label: string, ms = 0): Field => ({
  name,
  label: `${label}, in minutes`,
  kind: "number",
  value: String(ms / 60_000),
  range: [0, LIMITS.expectedMaxMs / 60_000],
  hint: "Use 0 to declare nothing.",
});

export const declareNormal = (kind: "lock" | "queue", name: Text, now: Expected = {}): Action => ({
  title: "Declare what is normal",
  name,
  effects: ["The declaration affects only the findings. It does not limit any client."],
  verb: "Save",
  fields: [
    minutes("holdMs", kind === "lock" ? "Longest hold" : "Longest time per item", now.holdMs),
    kind === "lock"
      ? {
          name: "permanent",
          label: "Held permanently, with standbys",
          kind: "flag",
          value: now.permanent === true ? "yes" : "",
        }
      : minutes("waitMs", "Longest wait for a worker", now.waitMs),
  ],
  run: async ({ values }) => {
    const msOf = (field: string): number => Math.round(Number(values[field] ?? 0) * 60_000);
    const [holdMs, waitMs] = [msOf("holdMs"), msOf("waitMs")];
    if (holdMs > 0 && values["permanent"] === "yes")
      throw new Error("A permanently held lock has no longest hold. Set the longest hold to 0.");
    await hf().call("diagnosis.expect", {
      kind,
      name,
      ...(holdMs > 0 ? { holdMs } : {}),
      ...(waitMs > 0 ? { waitMs } : {}),
      ...(values["permanent"] === "yes" ? { permanent: true } : {}),
    });
    return "The declaration was saved.";
  },
});
