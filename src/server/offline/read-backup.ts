/** Reads and verifies a backup file, and builds the state from it as a starting member would. */
import { createReadStream } from "node:fs";
import { markedEncoding } from "holdfast-protocol";
import { BackupDecoder, type BackupHeader } from "../../base/backup-format.js";
import { DecodeError } from "../../base/codec.js";
import { SnapshotLoader, type StateMachine } from "../../state/index.js";
import { ConfigurationError, unreadable } from "../configuration-error.js";
import { nodeBytes, nodeChecksum } from "../ports/index.js";

export interface Backup {
  readonly header: BackupHeader;
  readonly machine: StateMachine;
  /** The checksum of the whole file. */
  readonly crc32: number;
  /** The size of the state in the backup. */
  readonly sizeBytes: number;
  readonly fileBytes: number;
}

/** The file is not a backup, is damaged, or was written by a later version. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

const READ_BYTES = 1024 * 1024;

/**
 * Rejects a backup that was converted to text. PowerShell's `>` and `|` treat a program's output as
 * text, which destroys a binary file.
 */
function rejectText(file: string, start: Uint8Array): void {
  const encoding = markedEncoding(start);
  if (encoding === null) return;
  throw new BackupError(
    `${file} cannot be restored: it is ${encoding} text, as PowerShell's redirection writes it. ` +
      "Save the backup again with holdfast backup save FILE",
  );
}

/**
 * Reads a backup from `file`, or from standard input if `file` is `-`. Rejects with {@link
 * BackupError} if the backup is invalid, and with ConfigurationError if the file cannot be read.
 */
export async function readBackup(file: string): Promise<Backup> {
  const loader = new SnapshotLoader(nodeBytes);
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, content => {
    const stop = loader.add(content);
    if (stop !== null) throw new BackupError(`${file}: ${stop.message}`);
  });
  const parts =
    file === "-" ? process.stdin : createReadStream(file, { highWaterMark: READ_BYTES });
  let fileBytes = 0;
  try {
    // Pass the decoder a plain Uint8Array instead of a Buffer. `Uint8Array.slice` makes a copy,
    // whereas `Buffer.slice` would return a view of the input.
    for await (const part of parts as AsyncIterable<Buffer>) {
      if (fileBytes === 0) rejectText(file, part);
      decoder.add(new Uint8Array(part.buffer, part.byteOffset, part.length));
      fileBytes += part.length;
    }
    const header = decoder.finish();
    const { crc32, sizeBytes } = decoder;
    return { header, machine: loader.finish(), crc32, sizeBytes, fileBytes };
  } catch (error) {
    if (typeof (error as NodeJS.ErrnoException).syscall === "string")
      throw new ConfigurationError(unreadable(file, error as Error));
    if (!(error instanceof DecodeError)) throw error;
    throw new BackupError(`${file} cannot be restored: ${error.message}`);
  }
}
