/** Passes on the output of a job's command line by line, and remembers the last lines. */
import type { Readable, Writable } from "node:stream";
import { stripVTControlCharacters } from "node:util";
import { visible } from "../held/visible.js";
import { printable } from "../output/table.js";

const NEWLINE = 0x0a;
/** A longer line is split, so that output without newlines cannot exhaust the memory. */
export const MAX_LINE_BYTES = 65_536;
const MAX_TAIL_BYTES = 4_096;
const MAX_TAIL_LINES = 5;

/**
 * Copies `source` to `target` with `prefix` before each line. Only whole lines are written, so that
 * concurrent jobs do not mix their text. Resolves when `source` has closed.
 */
export function forwardLines(source: Readable, target: Writable, prefix: string): Promise<void> {
  const start = Buffer.from(prefix);
  const newline = Buffer.of(NEWLINE);
  let rest: Buffer = Buffer.alloc(0);
  source.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    const parts: Buffer[] = [];
    for (;;) {
      const end = rest.subarray(0, MAX_LINE_BYTES + 1).indexOf(NEWLINE);
      if (end < 0 && rest.length <= MAX_LINE_BYTES) break;
      parts.push(start, rest.subarray(0, end < 0 ? MAX_LINE_BYTES : end), newline);
      rest = rest.subarray(end < 0 ? MAX_LINE_BYTES : end + 1);
    }
    if (parts.length === 0) return;
    // The callback also runs after a failed write, so a closed target never blocks the command.
    if (!target.write(Buffer.concat(parts), () => source.resume())) source.pause();
  });
  source.on("error", () => {}); // "close" follows.
  return new Promise(resolve =>
    source.once("close", () => {
      if (rest.length > 0) target.write(Buffer.concat([start, rest, newline]));
      resolve();
    }),
  );
}

/** The end of a stream. */
export class Tail {
  #bytes: Buffer = Buffer.alloc(0);

  add(chunk: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes, chunk]).subarray(-MAX_TAIL_BYTES);
  }

  /**
   * Returns the last lines as one printable line of at most `maxBytes` in UTF-8. With
   * `showsInvisible`, invisible characters are written as escapes.
   */
  text(maxBytes: number, showsInvisible = false): string {
    const text = stripVTControlCharacters(this.#bytes.toString());
    const lines = (showsInvisible ? text.split("\n").map(visible) : text.split(/[\r\n]/))
      .map(line => printable(line.replaceAll("\t", " ").trim()))
      .filter(line => line !== "");
    const bytes = Buffer.from(lines.slice(-MAX_TAIL_LINES).join(" | "));
    let from = Math.max(0, bytes.length - maxBytes);
    // Do not start in the middle of a character.
    while (((bytes[from] ?? 0) & 0xc0) === 0x80) from += 1;
    return bytes.toString("utf8", from);
  }
}
