/** Formats names for the commands that messages suggest. */
import { shellWord } from "holdfast-protocol";
import { printable } from "./table.js";

/**
 * Quotes `name` for a shell. Returns the placeholder if the name cannot be printed unchanged, or if
 * it begins with a dash, because such a name is read as an option even in quotes.
 */
export const nameArgument = (name: string, placeholder = "NAME"): string =>
  name.startsWith("-") || printable(name) !== name ? placeholder : shellWord(name);
