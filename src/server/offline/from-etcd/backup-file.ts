/** Writes a backup file that appears only when it is complete, and replaces nothing by accident. */
import { randomBytes } from "node:crypto";
import {
  accessSync,
  constants,
  createWriteStream,
  existsSync,
  linkSync,
  lstatSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { dirname, resolve } from "node:path";
import { pipeline } from "node:stream/promises";
import { BackupEncoder, type BackupHeader } from "../../../base/backup-format.js";
import type { StateView } from "../../../state/index.js";
import { syncDirectory } from "../../durable-file.js";
import { nodeBytes, nodeChecksum } from "../../ports/index.js";
import { CommandError } from "../failure.js";

const PIECE_BYTES = 256 * 1024;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

const notWritten = (file: string, why: string): CommandError =>
  new CommandError("NOT_WRITTEN", `${file} cannot be written: ${why}`);

const exists = (file: string): CommandError =>
  new CommandError("FILE_EXISTS", `${file} already exists; choose another name or add --overwrite`);

/** Finds problems with the path before the time for the copy is spent. */
export function checkTarget(file: string, overwrites: boolean): void {
  if (file === "" || file === "-")
    throw new CommandError("INVALID_PARAMETER", "specify the name of the backup file to create");
  const directory = dirname(resolve(file));
  if (!existsSync(directory))
    throw notWritten(file, `the directory ${directory} does not exist; create it first`);
  try {
    accessSync(directory, constants.W_OK);
    if (lstatSync(file, { throwIfNoEntry: false }) === undefined) return;
    if (!statSync(file).isFile()) throw new Error("it is not a regular file");
  } catch (error) {
    throw notWritten(file, (error as Error).message);
  }
  if (!overwrites) throw exists(file);
}

/** Resolves with the size of the file, which only its owner can read. */
export async function writeBackup(
  file: string,
  overwrites: boolean,
  header: BackupHeader,
  snapshot: StateView,
): Promise<number> {
  // If the path is a symbolic link, keep the link and replace the file that it points to.
  const target = overwrites && existsSync(file) ? realpathSync(file) : file;
  const part = `${target}.${randomBytes(4).toString("hex")}.part`;
  const interrupted = (signal: NodeJS.Signals): void => {
    rmSync(part, { force: true });
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, interrupted);
  try {
    const into = createWriteStream(part, { flags: "wx", mode: 0o600, flush: true });
    await pipeline(encoded(header, snapshot), into);
    if (overwrites) renameSync(part, target);
    else createFrom(part, target);
    syncDirectory(dirname(target));
    return into.bytesWritten;
  } catch (error) {
    throw error instanceof CommandError ? error : notWritten(file, (error as Error).message);
  } finally {
    rmSync(part, { force: true });
    for (const signal of SIGNALS) process.off(signal, interrupted);
  }
}

/** Unlike a rename, a link fails if another process has created the file in the meantime. */
function createFrom(part: string, file: string): void {
  try {
    linkSync(part, file);
  } catch {
    if (existsSync(file)) throw exists(file);
    // Some file systems have no hard links.
    renameSync(part, file);
  }
}

function* encoded(header: BackupHeader, snapshot: StateView): Generator<Uint8Array> {
  const encoder = new BackupEncoder(nodeBytes, nodeChecksum);
  yield encoder.header(header);
  for (let piece = snapshot.next(PIECE_BYTES); piece !== null; piece = snapshot.next(PIECE_BYTES))
    yield encoder.piece(piece);
  yield encoder.end();
}
