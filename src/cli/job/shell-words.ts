/** Splits shell text into words. The result is a good guess, because nothing is executed. */

const TOKEN =
  /\d*[<>]+&?|[;&|()\n]+|(?:'[^']*'|"(?:\\.|[^"\\])*"|`[^`]*`|\$\([^)]*\)|\\.|[^\s;&|()<>])+/gs;
const QUOTING = /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs;

export const baseName = (word: string): string => word.slice(word.lastIndexOf("/") + 1);

const unquoted = (word: string): string =>
  word.replace(QUOTING, (_, single, double, escaped) => single ?? double ?? escaped);

/** Splits shell text into the words of its simple commands, without redirections. */
export function commandsOf(text: string): string[][] {
  const commands: string[][] = [[]];
  let isTarget = false;
  for (const token of text.match(TOKEN) ?? []) {
    if (token.startsWith("#")) break;
    const isRedirection = /^\d*[<>]/.test(token);
    if (/^[;&|()\n]/.test(token)) commands.push([]);
    else if (!isRedirection && !isTarget) commands.at(-1)?.push(unquoted(token));
    isTarget = isRedirection;
  }
  return commands;
}

export function afterOptions(
  args: readonly string[],
  withValue: ReadonlySet<string>,
): readonly string[] {
  let at = 0;
  while (args[at]?.startsWith("-")) at += withValue.has(args[at] ?? "") ? 2 : 1;
  return args.slice(at);
}

/** Returns the first file that the text opens as this descriptor, as in `9>FILE`. */
export function fileOpenedAs(descriptor: string, text: string): string | undefined {
  const tokens: readonly string[] = text.match(TOKEN) ?? [];
  const at = tokens.findIndex(token => /^(\d+)[<>]+$/.exec(token)?.[1] === descriptor);
  return at < 0 ? undefined : unquoted(tokens[at + 1] ?? "");
}
