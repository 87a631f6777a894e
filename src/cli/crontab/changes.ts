/**
 * Notices that a crontab has changed. It compares the content, because file system events and
 * timestamps miss swapped symbolic links, bind mounts and network file systems.
 */
import { readdir, readFile, readlink, realpath } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { CrontabError, type CrontabFile } from "./parse.js";
import { type CrontabText, readCrontabText } from "./read.js";

export const CHECK_EVERY_MS = 3_000;
/** A new version counts once it has stayed equal for this many further checks. */
const SETTLED_AFTER = 2;
/** The same for a version that looks incomplete, which is still noticed within a minute. */
const DOUBTFUL_SETTLED_AFTER = 14;
const ACCESS_MODE = 3;

/** The content of a crontab, or the reason why it cannot be read. */
export type Version = CrontabText | string;

export const readVersion = (path: string): Promise<Version> =>
  readCrontabText(path).catch((error: unknown) => {
    if (error instanceof CrontabError) return error.message;
    throw error;
  });

const looksComplete = (version: Version): boolean =>
  typeof version !== "string" &&
  version.files.length > 0 &&
  version.files.every(({ text }) => text.endsWith("\n"));

/**
 * Returns whether a file has lost its final newline, or is new and has none. A writer that crashed
 * or filled the disk leaves such a file, and the rest of its last line is a different command.
 */
function isCutOff({ files }: CrontabText, previous: readonly CrontabFile[]): boolean {
  return files.some(({ file, text }) => {
    const before = previous.find(other => other.file === file)?.text ?? "";
    if (text === before || text.endsWith("\n")) return false;
    return text === "" || before === "" || before.endsWith("\n");
  });
}

/**
 * Returns whether a process has one of the files open for writing, as in `generate > crontab`. Only
 * Linux can tell, and only for the processes that this process may inspect.
 */
async function isBeingWritten(path: string, { files }: CrontabText): Promise<boolean> {
  const resolved = files.map(({ file = "" }) => realpath(join(path, file)).catch(() => null));
  const paths = new Set(await Promise.all(resolved));
  const entriesOf = (folder: string): Promise<string[]> => readdir(folder).catch(() => []);
  const isWriter = async (pid: string, fd: string): Promise<boolean> => {
    if (!paths.has(await readlink(`/proc/${pid}/fd/${fd}`))) return false;
    const info = await readFile(`/proc/${pid}/fdinfo/${fd}`, "latin1");
    return (Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "0", 8) & ACCESS_MODE) !== 0;
  };
  for (const pid of (await entriesOf("/proc")).filter(name => /^\d+$/.test(name))) {
    const descriptors = await entriesOf(`/proc/${pid}/fd`);
    const found = await Promise.all(descriptors.map(fd => isWriter(pid, fd).catch(() => false)));
    if (found.includes(true)) return true;
  }
  return false;
}

export class CrontabChanges {
  readonly #path: string;
  /** The last version that was loaded or reported. */
  #known: Version;
  #latest: Version;
  /** The files of the last readable version that was passed on for loading. */
  #accepted: readonly CrontabFile[] = [];
  /** How many checks in a row have found `#latest` unchanged. */
  #stableChecks = 0;

  constructor(path: string, loaded: Version) {
    this.#path = path;
    this.#known = loaded;
    this.#latest = loaded;
    this.#accept(loaded);
  }

  #accept(version: Version): Version {
    if (typeof version !== "string") this.#accepted = version.files;
    return version;
  }

  /**
   * Reads the crontab without waiting for it to settle, because the operator asked for a reload.
   */
  async readNow(): Promise<Version> {
    this.#known = await readVersion(this.#path);
    return this.#accept(this.#known);
  }

  /**
   * Returns each new version once, as soon as it has settled. A file that is still open for writing
   * is reported once as `writing`, and a version that only a signal may load as `cut-off`. Call
   * this method every `CHECK_EVERY_MS`.
   */
  async check(): Promise<{ readonly version: Version } | "writing" | "cut-off" | null> {
    const version = await readVersion(this.#path);
    this.#stableChecks = isDeepStrictEqual(version, this.#latest) ? this.#stableChecks + 1 : 0;
    this.#latest = version;
    const needed = looksComplete(version) ? SETTLED_AFTER : DOUBTFUL_SETTLED_AFTER;
    if (this.#stableChecks < needed || isDeepStrictEqual(version, this.#known)) return null;
    // A search for writers is expensive on a busy host, so it is repeated only rarely.
    if ((this.#stableChecks - needed) % DOUBTFUL_SETTLED_AFTER !== 0) return null;
    if (typeof version !== "string" && (await isBeingWritten(this.#path, version)))
      return this.#stableChecks === needed ? "writing" : null;
    // A writer may have finished during the search.
    if (!isDeepStrictEqual(version, await readVersion(this.#path))) return null;
    this.#known = version;
    if (typeof version !== "string" && isCutOff(version, this.#accepted)) return "cut-off";
    return { version: this.#accept(version) };
  }
}
