/** Reads a crontab file. */
import { createReadStream } from "node:fs";
import { fileText } from "holdfast-protocol";
import {
  type Crontab,
  CrontabError,
  type CrontabOptions,
  MAX_CRONTAB_BYTES,
  parseCrontab,
} from "./parse.js";

const READ_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: "the file does not exist",
  EACCES: "permission denied",
  EISDIR: "this is a directory; run one holdfast cron for each file",
};

/** Reads one byte past the limit at most, because the path may name an endless device or pipe. */
async function readText(path: string): Promise<string> {
  try {
    const chunks = await createReadStream(path, { end: MAX_CRONTAB_BYTES }).toArray();
    const bytes = Buffer.concat(chunks);
    if (bytes.length > MAX_CRONTAB_BYTES)
      throw new Error(`the file is larger than the limit of ${MAX_CRONTAB_BYTES / 1024} KiB`);
    return fileText("the file", bytes);
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw new CrontabError(READ_ERRORS[code] ?? message);
  }
}

/** Rejects with a `CrontabError` if the file cannot be read or has a wrong line. */
export async function readCrontab(path: string, options: CrontabOptions): Promise<Crontab> {
  return parseCrontab(await readText(path), options);
}
