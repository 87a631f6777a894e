/** Formats names for the commands that messages suggest. */
import { shellWord } from "holdfast-protocol";
import { namespaceOf, rootOf } from "../endpoints.js";
import { printable } from "./table.js";

/**
 * Quotes `name` for a shell. Returns the placeholder if the name cannot be printed unchanged, or if
 * it begins with a dash, because such a name is read as an option even in quotes.
 */
export const nameArgument = (name: string, placeholder = "NAME"): string =>
  name.startsWith("-") || printable(name) !== name ? placeholder : shellWord(name);

type Target = { readonly endpoints?: string | undefined };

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
