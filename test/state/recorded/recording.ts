/** The file format of recordings. Released files never change, so this format must not change. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import type { StateLimits } from "../../../src/state/index.js";

/** A log entry. The times are relative, which compresses better. `commands` is in Latin-1. */
export type Entry = readonly [
  format: number,
  elapsedMs: number,
  wallStepMs: number,
  commands: string,
];

/** Digests of everything that the preceding entries caused. */
export interface Checkpoint {
  readonly states: string;
  readonly output: string;
}

/** The ID of a command that the operator skips. */
export interface Skip {
  readonly skip: string;
}

export interface Log {
  readonly name: string;
  readonly limits: Partial<StateLimits>;
  /** The number of entries between two hashes of the state. */
  readonly hashInterval: number;
  readonly lines: readonly (Entry | Checkpoint | Skip)[];
}

export interface Recording {
  /** The fields that occurred in events. Later releases may add fields. */
  readonly fields: readonly string[];
  readonly logs: readonly Log[];
}

export const RELEASES = new URL("../../compat/releases/", import.meta.url);

export const recordingFiles = (): string[] =>
  readdirSync(RELEASES).filter(file => file.endsWith(".logs.br"));

export const readRecording = (file: URL | string): Recording =>
  JSON.parse(brotliDecompressSync(readFileSync(file)).toString("latin1"));

/** Fails if the file exists, so that newer code cannot overwrite the logs of a release. */
export function writeRecording(file: URL | string, recording: Recording): void {
  const text = Buffer.from(JSON.stringify(recording), "latin1");
  writeFileSync(file, brotliCompressSync(text), { flag: "wx" });
}
