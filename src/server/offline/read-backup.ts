/** Reads and verifies a backup file, and builds the state from it as a starting member would. */
import { BackupDecoder, type BackupHeader } from "../../base/backup-format.js";
import { DecodeError } from "../../base/codec.js";
import { SnapshotLoader, type StateMachine } from "../../state/index.js";
import { ConfigurationError, unreadable } from "../configuration-error.js";
import { nodeBytes, nodeChecksum } from "../ports/index.js";
import { BackupError, backupBytes } from "./backup-input.js";

export interface Backup {
  readonly header: BackupHeader;
  readonly machine: StateMachine;
  /** The checksum of the whole file. */
  readonly crc32: number;
  /** The size of the state in the backup. */
  readonly sizeBytes: number;
  /** The size of the file, after decompression. */
  readonly fileBytes: number;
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
  let fileBytes = 0;
  try {
    // Pass the decoder a plain Uint8Array instead of a Buffer. `Uint8Array.slice` makes a copy,
    // whereas `Buffer.slice` would return a view of the input.
    for await (const part of backupBytes(file)) {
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
