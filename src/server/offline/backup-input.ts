/** Opens a backup, decompresses it if necessary, and recognises files that are something else. */
import { createReadStream } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { hasByteOrderMark } from "holdfast-protocol";
import { CommandError } from "./failure.js";

/** The file is not a backup, is damaged, or was written by a later version. */
export class BackupError extends CommandError {
  override readonly name = "BackupError";

  constructor(message: string) {
    super("BACKUP_DAMAGED", message);
  }
}

const READ_BYTES = 1024 * 1024;
const SIGNATURE_BYTES = 20;
const GZIP = "1f8b";
/** The magic number of bbolt, etcd's database, which follows the 16-byte header of a page. */
const BBOLT = "edda0ced";
const OTHER_COMPRESSIONS = { zip: "504b0304", zstd: "28b52ffd", xz: "fd377a58", bzip2: "425a68" };

/**
 * Yields the uncompressed bytes of `file`, or of standard input if `file` is `-`. Throws {@link
 * BackupError} if the file is recognisably not a backup.
 */
export async function* backupBytes(file: string): AsyncGenerator<Buffer> {
  const input =
    file === "-" ? process.stdin : createReadStream(file, { highWaterMark: READ_BYTES });
  let { start, all } = await peek(input);
  try {
    if (start.toString("hex").startsWith(GZIP)) {
      // The pipeline passes an error on to the decompressor, whose iterator then throws it.
      const unpacked = pipeline(
        Readable.from(all),
        createGunzip({ chunkSize: READ_BYTES }),
        () => {},
      );
      ({ start, all } = await peek(unpacked));
    }
    const problem = problemOf(file, start);
    if (problem !== null) throw new BackupError(`${file} cannot be restored: ${problem}`);
    yield* all;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code?.startsWith("Z_") !== true) throw error;
    throw new BackupError(`${file} cannot be restored: its gzip data is damaged (${message})`);
  } finally {
    input.destroy();
  }
}

/** Returns the first bytes and the whole input. A pipe may deliver the first bytes one by one. */
async function peek(
  input: AsyncIterable<Buffer>,
): Promise<{ start: Buffer; all: AsyncIterable<Buffer> }> {
  const parts = input[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < SIGNATURE_BYTES) {
    const next = await parts.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => parts };
  }
  return { start: head.subarray(0, SIGNATURE_BYTES), all: all() };
}

function problemOf(file: string, start: Buffer): string | null {
  if (start.subarray(16).toString("hex") === BBOLT) return etcdSnapshotAdvice(file);
  for (const [name, signature] of Object.entries(OTHER_COMPRESSIONS))
    if (start.toString("hex").startsWith(signature))
      return `it is compressed with ${name}. Decompress it first; only gzip is read directly`;
  // PowerShell's `>` and `|` treat a program's output as text, which destroys a binary file.
  if (!hasByteOrderMark(start)) return null;
  return (
    "it is text with a byte order mark, as PowerShell's redirection writes it. " +
    "Save the backup again with holdfast backup save FILE"
  );
}

function etcdSnapshotAdvice(file: string): string {
  const isUsable = /^[\w./][\w./:+-]*$/.test(file) && !file.endsWith(".gz");
  const url = "http://127.0.0.1:12379";
  return [
    "it is an etcd snapshot. Load it into a temporary etcd, and copy the keys from there:",
    `  etcdutl snapshot restore ${isUsable ? file : "SNAPSHOT"} --data-dir temporary.etcd`,
    "  etcd --data-dir temporary.etcd --listen-peer-urls http://127.0.0.1:12380 \\",
    `    --listen-client-urls ${url} --advertise-client-urls ${url} &`,
    `  holdfast backup from-etcd ${url} etcd.backup`,
    "Repeat the last command if etcd is still starting. Then stop etcd and restore etcd.backup.",
    "With etcd 3.4, use etcdctl instead of etcdutl. Decompress a compressed snapshot first. For a",
    "copy of member/snap/db, add --skip-hash-check to the first command.",
    "See docs/guides/migrating-from-etcd.md",
  ].join("\n");
}
