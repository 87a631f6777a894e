/** Handles errors in writing to standard output. */
import { writeFileSync } from "node:fs";
import { Socket } from "node:net";
import { Writable } from "node:stream";
import { say } from "./context.js";
import { EXIT } from "./output/exit-codes.js";

/**
 * Exits quietly if the reader closed the pipe, as `head` does. Other errors, such as a full disk,
 * are reported.
 */
export function endWithOutput(error: NodeJS.ErrnoException): void {
  if (error.code === "EPIPE") process.exit();
  say(`cannot write the output: ${error.message}`);
  process.exit(EXIT.notWritten);
}

/** Removes the default handler, for commands that must treat any incomplete output as an error. */
export function wantsWholeOutput(): void {
  process.stdout.off("error", endWithOutput);
  // Ignore the event, because the failed write call reports the same error.
  process.stdout.on("error", () => {});
}

/** Node's stream for a file ignores a short write, such as the last write before a disk is full. */
export function detectShortWrites(): void {
  const { fd } = process.stdout;
  if (process.stdout instanceof Socket) return;
  const file = new Writable({
    write(chunk: Buffer, _encoding, done): void {
      try {
        writeFileSync(fd, chunk);
      } catch (error) {
        done(error as Error);
        return;
      }
      done();
    },
  });
  Object.defineProperty(process, "stdout", { value: Object.assign(file, { fd }) });
}
