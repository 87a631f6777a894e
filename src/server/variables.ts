/**
 * Handles the environment variables that deployments get wrong: empty ones, which Compose produces
 * for unset values, and misspelled ones.
 */
import { environmentNames } from "./flags.js";

/** The variables that clients and other commands read, or set for the programs that they run. */
const OF_CLIENTS: readonly string[] = [
  "AUTH_TOKEN",
  "AUTH_TOKEN_FILE",
  "CACERT",
  "CERT",
  "ENDPOINTS",
  "FENCING_TOKEN",
  "KEY",
  "LOCK_KEY",
  "LOCK_NAME",
  "PASSWORD",
  "SLOT",
  "USER",
  "WATCH_EVENT",
  "WATCH_KEY",
  "WATCH_REVISION",
].map(name => `HOLDFAST_${name}`);

/** Kubernetes sets these in each pod for every service, such as one named holdfast or etcd. */
export const isServiceLink = (name: string): boolean =>
  /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)\w*)?)$/.test(name);

export type Variables = Record<string, string | undefined>;

/** Returns the value without the CR that an environment file from Windows leaves at its end. */
export const settingIn = (variables: Variables, name: string): string =>
  (variables[name] ?? "").replace(/\r$/, "");

/** Removes trailing CRs, and deletes empty variables, which count as not set. */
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
