/**
 * Reads the namespace from a list of endpoints, and writes `--endpoints` for suggested commands.
 * The first endpoint decides, because the client rejects lists with different paths.
 */
import { NAMESPACE_PATH, parseEndpoint } from "holdfast-protocol";
import { nameArgument } from "./output/name-argument.js";

const entriesOf = (endpoints: string): string[] =>
  endpoints.split(",").flatMap(one => one.trim() || []);

const pathOf = (endpoint: string): string => parseEndpoint(endpoint)?.path ?? "";

/** Returns a namespace such as `staging/billing`, or "" if the endpoints select none. */
export const namespaceOf = (endpoints = ""): string =>
  pathOf(entriesOf(endpoints)[0] ?? "").slice(NAMESPACE_PATH.length);

/** Returns the text that the namespace puts before every name. */
export function prefixOf(endpoints?: string): string {
  const namespace = namespaceOf(endpoints);
  return namespace === "" ? "" : `${namespace}/`;
}

/** Returns the endpoints of the same nodes outside the namespace. */
export const rootOf = (endpoints = ""): string =>
  entriesOf(endpoints)
    .map(one => (pathOf(one) === "" ? one : one.slice(0, one.lastIndexOf(pathOf(one)))))
    .join(",");

export type Target = { readonly endpoints?: string | undefined };

const optionFor = (endpoints: string): string => ` --endpoints ${nameArgument(endpoints, "URLS")}`;

/**
 * Without this option, a suggested command could reach another cluster. Endpoints with a namespace
 * are always shown, because the variable may be this process's copy of the flag.
 */
export const endpointsOption = ({ endpoints }: Target): string =>
  endpoints === undefined ||
  (endpoints === process.env["HOLDFAST_ENDPOINTS"] && namespaceOf(endpoints) === "")
    ? ""
    : optionFor(endpoints);

/** Takes a suggested command that contains full names out of the namespace, if there is one. */
export const rootOption = ({ endpoints }: Target): string =>
  namespaceOf(endpoints) === "" ? "" : optionFor(rootOf(endpoints));
