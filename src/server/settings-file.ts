/**
 * `--config-file`: the flags of a node as YAML, each by its name without the dashes. Text only, as
 * the flags are: configuration.ts checks it. etcd's files, with their TLS blocks, are read too.
 *
 *     name: n1
 *     data-dir: /var/lib/holdfast
 *     listen-client-urls: [http://10.0.0.1:2379, http://127.0.0.1:2379]
 */
import { readFileSync } from "node:fs";
import { fileText } from "holdfast-protocol";
import { isMap, isScalar, isSeq, LineCounter, type Node, type Pair, parseDocument } from "yaml";
import { nearest } from "../api/calls/similar.js";
import { ConfigurationError, unreadable } from "./configuration-error.js";
import { isEtcdOnly } from "./etcd-flags.js";
import { FLAG_NAMES, type Flags, fieldOf } from "./flags.js";

const NAMES = FLAG_NAMES.filter(name => name !== "config-file");

/** In etcd's files the TLS settings are in two blocks. This is the prefix of their flags. */
const TLS_BLOCKS: ReadonlyMap<string, string> = new Map([
  ["client-transport-security", ""],
  ["peer-transport-security", "peer-"],
]);

/** The keys in these blocks whose flags are not simply the prefix and the key. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ["allowed-hostname", "client-cert-allowed-hostname"],
  ["allowed-cn", "client-cert-allowed-hostname"],
  ["skip-client-san-verification", "peer-skip-client-san-verification"],
  ["peer-allowed-hostname", "peer-cert-allowed-hostname"],
  ["peer-allowed-cn", "peer-cert-allowed-cn"],
]);

const nameOf = ({ key }: Pair): string => (isScalar(key) ? String(key.value) : "");

/** Yields each setting with the name of its flag. Settings in TLS blocks become top-level flags. */
function* settingsIn(pairs: readonly Pair[]): Generator<readonly [name: string, pair: Pair]> {
  for (const pair of pairs) {
    const prefix = TLS_BLOCKS.get(nameOf(pair));
    if (prefix !== undefined && isMap(pair.value)) {
      for (const inner of pair.value.items) {
        const name = prefix + nameOf(inner);
        yield [RENAMED.get(name) ?? name, inner];
      }
    } else if (prefix === undefined || textOf(pair.value) !== "") yield [nameOf(pair), pair];
  }
}

/** Throws ConfigurationError, which names the file and the line. */
export function flagsFromFile(file: string): Flags {
  const lines = new LineCounter();
  // All scalars stay text: `name: 007` is that name.
  const document = parseDocument(read(file), { schema: "failsafe", lineCounter: lines });
  const [flaw] = document.errors;
  if (flaw !== undefined) {
    if (flaw.code === "MULTIPLE_DOCS") {
      const { line } = lines.linePos(flaw.pos[0]);
      throw new ConfigurationError(
        `${file} must end before line ${line}: "---" begins another one`,
      );
    }
    // The lines after the first one show the place.
    const [what = ""] = flaw.message.split("\n");
    throw new ConfigurationError(`${file} is no YAML: ${what.replace(/:$/, "")}`);
  }
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === "")) return {};
  if (!isMap(contents))
    throw new ConfigurationError(`${file} must have lines like "name: n1", a flag in each`);
  const flags: Record<string, string> = {};
  const ofEtcd: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, { key, value }] of settingsIn(contents.items)) {
    const text = textOf(value);
    if (isEtcdOnly(name)) {
      ofEtcd[name] ||= text ?? String(value);
      continue;
    }
    const earlier = flags[fieldOf(name)];
    const problem = NAMES.includes(name) ? problemWith(name, text, earlier) : unknown(name);
    if (text === null || problem !== null) {
      const { line } = lines.linePos((key as Node).range?.[0] ?? 0);
      problems.push(`${file}, line ${line}: ${problem}`);
    } else if (text !== "") flags[fieldOf(name)] = text; // as an empty variable: it is not set
  }
  // All at once: a file that was written for etcd has several.
  if (problems.length > 0) throw new ConfigurationError(problems.join("\n"));
  return Object.keys(ofEtcd).length === 0 ? flags : { ...flags, ofEtcd };
}

function unknown(name: string): string {
  if (TLS_BLOCKS.has(name)) return `${name} must be a block of settings such as cert-file`;
  const similar = nearest(name, NAMES);
  const guess = similar === null ? "holdfast serve --help lists them" : `is it ${similar}?`;
  return `there is no flag "${name}": ${guess}`;
}

function problemWith(name: string, text: string | null, earlier?: string): string | null {
  if (text === null) return `${name} must be a text, or a list of texts`;
  if (text !== "" && earlier !== undefined && earlier !== text)
    return `${name} is set twice, inside and outside of a block`;
  if (text.includes("\ufffd")) return `${name} is not valid UTF-8: save the file as UTF-8`;
  // A directory of this name would be made.
  return /^~(\/|$)/.test(text) ? `${name} must have the whole path: only a shell replaces ~` : null;
}

/** Several values are given as a flag has them, with commas; null: it is something else. */
function textOf(value: unknown): string | null {
  if (value === null) return "";
  if (isScalar(value)) return String(value.value ?? "");
  if (!isSeq(value) || !value.items.every(isScalar)) return null;
  return value.items.map(item => String((item as { value: unknown }).value)).join(",");
}

function read(file: string): string {
  try {
    return fileText(file, readFileSync(file));
  } catch (error) {
    const why =
      "syscall" in (error as Error) ? unreadable(file, error as Error) : (error as Error).message;
    throw new ConfigurationError(`--config-file: ${why}`);
  }
}
