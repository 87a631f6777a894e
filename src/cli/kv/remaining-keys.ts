/**
 * The file in which an unfinished `undelete` keeps the keys that it has not restored. Each line is
 * a JSON object with one key and its value.
 */
import { randomBytes } from "node:crypto";
import { closeSync, fsyncSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { LIMITS } from "holdfast-protocol";
import { printableJson, withBytes } from "../frame/output/json.js";
import { readInput } from "./input.js";

export interface KeyValue {
  readonly key: string | Uint8Array;
  readonly value: string | Uint8Array;
}

function write(path: string, keys: Iterable<KeyValue>): void {
  // Values may be secrets, and other users can write to the temporary directory.
  const file = openSync(path, "wx", 0o600);
  try {
    for (const { key, value } of keys)
      writeFileSync(file, `${JSON.stringify(printableJson({ key, value }))}\n`);
    fsyncSync(file);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Saves the keys in the working directory, or else in the temporary directory, which a reboot may
 * clear. Returns the file's path, or the error if neither directory accepts the file.
 */
export function saveKeys(keys: ReadonlySet<KeyValue>): string | Error {
  const name = `holdfast-undelete-${randomBytes(4).toString("hex")}.jsonl`;
  const problems: string[] = [];
  for (const directory of [".", tmpdir()]) {
    try {
      const path = resolve(directory, name);
      write(path, keys);
      return path;
    } catch (error) {
      problems.push((error as Error).message);
    }
  }
  return new Error(problems.join("; "));
}

const isBytes = (field: unknown): field is string | Uint8Array =>
  typeof field === "string" || field instanceof Uint8Array;

function keyIn(line: string): KeyValue | null {
  try {
    const { key, value } = withBytes(JSON.parse(line)) as Partial<KeyValue>;
    return isBytes(key) && isBytes(value) ? { key, value } : null;
  } catch {
    return null;
  }
}

/** JSON needs up to six characters for a byte. The rest is room for the names of the fields. */
const MAX_LINE_BYTES = 7 * (LIMITS.keyBytes + LIMITS.valueBytes);

/** Reads a file of {@link saveKeys}. The messages of thrown errors are meant for the user. */
export async function loadKeys(path: string): Promise<KeyValue[]> {
  // The file may be longer than the longest string.
  let rest = await readInput(path, {
    checkLine(bytes) {
      if (bytes > MAX_LINE_BYTES) throw new Error(`${path} is not a file that undelete has saved`);
    },
  });
  const keys: KeyValue[] = [];
  for (let number = 1; rest.length > 0; number++) {
    const end = rest.indexOf("\n") + 1 || rest.length;
    const line = rest.subarray(0, end).toString();
    rest = rest.subarray(end);
    if (line.trim() === "") continue;
    const key = keyIn(line);
    if (key === null)
      throw new Error(`line ${number} of ${path} is not a key that undelete has saved`);
    keys.push(key);
  }
  return keys;
}
