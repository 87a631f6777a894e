/**
 * Removes a namespace's prefix from messages and suggested commands. A finding is worded once for
 * all callers, so its text has full names.
 */

/** One argument, as `shellWord` writes it. */
const WORD = String.raw`(?:'(?:[^']|'\\'')*'|[\w./:@%+=,-]+)`;
/** A shell or the command would take such an argument for something other than a name. */
const UNUSABLE = /^(?:$|''$|'?-|=)/;

export class RelativeTexts {
  readonly #prefix: string;
  /** Matches a command line up to its name, or else the prefix at the start of a word. */
  readonly #pattern: RegExp;

  constructor(prefix: string) {
    const start = prefix.replaceAll(".", "\\.");
    const command = `(holdfast(?: [a-z-]+){1,2}) (?='?${start})(${WORD})(?: --key (${WORD}))?`;
    this.#prefix = prefix;
    this.#pattern = new RegExp(`${command}|(?<![\\w./-])${start}`, "g");
  }

  /** Returns undefined if the command line cannot be written with a relative name. */
  command(line: string): string | undefined {
    let isUsable = true;
    const relative = this.#replace(line, [], () => {
      isUsable = false;
    });
    return isUsable ? relative : undefined;
  }

  /**
   * Apart from command lines, only the given full `names` are changed, because the text can quote
   * errors and reasons from users.
   */
  prose(text: string, names: readonly string[]): string {
    return this.#replace(text, names, () => {});
  }

  #replace(text: string, names: readonly string[], onUnusable: () => void): string {
    const argument = (word: string): string => {
      const relative = word.replace(this.#prefix, "");
      if (!UNUSABLE.test(relative)) return relative;
      onUnusable();
      return "NAME";
    };
    return text.replace(
      this.#pattern,
      (match, command: string | undefined, name: string, key: string | undefined, at: number) => {
        if (command === undefined) return names.some(one => text.startsWith(one, at)) ? "" : match;
        return `${command} ${argument(name)}${key === undefined ? "" : ` --key ${argument(key)}`}`;
      },
    );
  }
}
