/**
 * Reads JSON one token at a time. `JSON.parse` would silently keep the last of two members with the
 * same name, and its errors quote the input instead of naming the line.
 */
export class JsonReader {
  readonly #text: string;
  #at = 0;
  #line = 1;

  /** `text` must have LF line endings. */
  constructor(text: string) {
    this.#text = text;
  }

  error(problem: string): Error {
    return new Error(`line ${this.#line}: ${problem}`);
  }

  /** Consumes the punctuation mark if it is the next token. */
  accept(mark: string): boolean {
    if (this.#peek() !== mark) return false;
    this.#at += 1;
    return true;
  }

  expect(mark: string): void {
    if (!this.accept(mark)) throw this.#unexpected(`"${mark}"`);
  }

  /** Reads an object or an array. `readItem` must consume one member or element. */
  list(open: string, close: string, readItem: () => void): void {
    this.expect(open);
    if (this.accept(close)) return;
    for (;;) {
      readItem();
      if (this.accept(close)) return;
      if (!this.accept(",")) throw this.#unexpected(`a comma or "${close}"`);
      if (this.#peek() === close) throw this.error(`remove the comma before "${close}"`);
    }
  }

  /** `expected` describes the string in an error. */
  string(expected: string): string {
    if (this.#peek() !== '"') throw this.#unexpected(expected);
    const [text, start] = [this.#text, this.#at];
    let end = start + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    this.#at = end + 1;
    let value: string;
    try {
      value = JSON.parse(text.slice(start, this.#at));
    } catch {
      throw this.error(
        "the string is not closed, or is invalid; write a backslash as \\\\ and a tab as \\t",
      );
    }
    // UTF-8 cannot encode such a character, so it would be stored as U+FFFD.
    if (/\p{Surrogate}/u.test(value)) throw this.error("the string has half of a surrogate pair");
    return value;
  }

  end(): void {
    if (this.#peek() !== undefined) throw this.#unexpected("the end of the file");
  }

  #unexpected(expected: string): Error {
    if (this.#peek() === undefined) return this.error("the file ends too early; it may be cut off");
    return this.error(`expected ${expected}`);
  }

  /** Skips white space, and returns the first character of the next token. */
  #peek(): string | undefined {
    for (; ; this.#at += 1) {
      const character = this.#text[this.#at];
      if (character === "\n") this.#line += 1;
      else if (character !== " " && character !== "\t") return character;
    }
  }
}
