/**
 * Handles two common mistakes with environment variables: empty values and misspelled names. Docker
 * Compose produces an empty variable for a value that is not set.
 */
import { environmentNames } from "./flags.js";

/**
 * The variables that are not server settings. Clients and other commands read them, or set them for
 * the programs that they run.
 */
const OF_CLIENTS: readonly string[] = [
  "ATTEMPT",
  "AUTH_TOKEN",
  "AUTH_TOKEN_FILE",
  "CACERT",
  "CERT",
  "COMMAND",
  "DISCOVER",
  "PREFERRED_ENDPOINTS",
  "ENDPOINTS",
  "FENCING_TOKEN",
  "HEARTBEAT_URL",
  "ITEM_ATTEMPT",
  "ITEM_GROUP",
  "ITEM_ID",
  "ITEM_LABELS",
  "JOB",
  "KEY",
  "LOCK_KEY",
  "LOCK_NAME",
  "OUTER_RUN_IDS",
  "PARTITION",
  "PARTITION_COUNT",
  "PASSWORD",
  "RUN_ID",
  "SCHEDULED_AT",
  "SCHEDULED_DATE",
  "SLOT",
  "USER",
  "WATCH_EVENT",
  "WATCH_KEY",
  "WATCH_REVISION",
  "WEBHOOK",
  "WEBHOOK_FILE",
].map(name => `HOLDFAST_${name}`);

/**
 * Returns whether the name is a Kubernetes service variable. Kubernetes sets these variables in
 * each pod for every service. For a service named holdfast or etcd, the variables start with
 * `HOLDFAST_` or `ETCD_` and look like settings.
 */
export const isServiceLink = (name: string): boolean =>
  /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)\w*)?)$/.test(name);

export type Variables = Record<string, string | undefined>;

/**
 * Returns the variable's value without a trailing CR, which an environment file saved on Windows
 * would add.
 */
export const settingIn = (variables: Variables, name: string): string =>
  (variables[name] ?? "").replace(/\r$/, "");

/**
 * Removes trailing CRs from the values. Also deletes empty variables, because they count as unset.
 */
export function dropEmpty(variables: Variables): void {
  for (const name of environmentNames()) {
    const value = settingIn(variables, name);
    if (value === "") delete variables[name];
    else variables[name] = value;
  }
}

/** Returns the `HOLDFAST_*` variables that Holdfast does not recognize. */
export function unknownVariables(variables: Variables): readonly string[] {
  const known = [...environmentNames(), ...OF_CLIENTS];
  return Object.keys(variables).filter(
    name => name.startsWith("HOLDFAST_") && !known.includes(name) && !isServiceLink(name),
  );
}
