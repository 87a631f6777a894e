/**
 * Reads `--config-file`, a YAML file whose keys are flag names without the leading dashes. Values
 * stay text, and configuration.ts validates them. etcd's files, with their TLS blocks, work too.
 *
 *     name: n1
 *     data-dir: /var/lib/holdfast
 *     listen-client-urls: [http://10.0.0.1:2379, http://127.0.0.1:2379]
 */
import * as fs from "node:fs";
import { resolve } from "node:path";
import { fileBytes, fileText } from "holdfast-protocol";
import { isMap, LineCounter, type Node, type Pair, parseDocument, type YAMLMap } from "yaml";
import { nearest } from "../api/calls/similar.js";
import { IDENTITY_NAME } from "../storage/names.js";
import { ConfigurationError, unreadable } from "./configuration-error.js";
import { isEtcdOnly } from "./etcd-flags.js";
import { FLAG_NAMES, type Flags, fieldOf, isSwitch } from "./flags.js";
import { nameOf, YamlValues } from "./yaml-values.js";

const NAMES = FLAG_NAMES.filter(name => name !== "config-file");

/**
 * etcd's configuration files keep the TLS settings in two blocks. This maps each block to the
 * prefix of its flags.
 */
const TLS_BLOCKS: ReadonlyMap<string, string> = new Map([
  ["client-transport-security", ""],
  ["peer-transport-security", "peer-"],
]);

/**
 * The exceptions in the TLS blocks, where the flag name is not simply the prefix followed by the
 * key.
 */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ["allowed-hostname", "client-cert-allowed-hostname"],
  ["allowed-cn", "client-cert-allowed-hostname"],
  ["skip-client-san-verification", "peer-skip-client-san-verification"],
  ["peer-allowed-hostname", "peer-cert-allowed-hostname"],
  ["peer-allowed-cn", "peer-cert-allowed-cn"],
]);

/** Yields each setting with the name of its flag. Settings in TLS blocks become top-level flags. */
function* settingsIn(map: YAMLMap, yaml: YamlValues): Generator<readonly [string, Pair]> {
  for (const pair of yaml.pairsOf(map)) {
    const prefix = TLS_BLOCKS.get(nameOf(pair));
    const block = yaml.resolve(pair.value);
    if (prefix !== undefined && isMap(block)) {
      for (const inner of yaml.pairsOf(block)) {
        const name = prefix + nameOf(inner);
        yield [RENAMED.get(name) ?? name, inner];
      }
    } else if (prefix === undefined || yaml.textOf(block) !== "") yield [nameOf(pair), pair];
  }
}

/** Reads the flags from the file. Throws a ConfigurationError that names the file and the line. */
export function flagsFromFile(file: string): Flags {
  const lines = new LineCounter();
  // Keep all scalars as text, so that `name: 007` does not become a number.
  const document = parseDocument(read(file), { schema: "failsafe", lineCounter: lines });
  const [flaw] = document.errors;
  if (flaw !== undefined) {
    if (flaw.code === "MULTIPLE_DOCS") {
      const { line } = lines.linePos(flaw.pos[0]);
      throw new ConfigurationError(
        `${file} must contain a single YAML document, ` +
          `but "---" on line ${line} starts another`,
      );
    }
    // The remaining lines of the message only quote the source.
    const [what = ""] = flaw.message.split("\n");
    throw new ConfigurationError(`${file} is not valid YAML: ${what.replace(/:$/, "")}`);
  }
  const { contents } = document;
  const yaml = new YamlValues(document);
  if (yaml.textOf(contents) === "") return {};
  if (!isMap(contents))
    throw new ConfigurationError(`${file} must contain one flag per line, such as "name: n1"`);
  const flags: Record<string, string> = {};
  const ofEtcd: Record<string, string> = {};
  const problems: string[] = [];
  for (const [name, { key, value }] of settingsIn(contents, yaml)) {
    const mayBeBoolean = isSwitch(name) || isEtcdOnly(name);
    const text = (mayBeBoolean ? yaml.booleanOf(value) : null) ?? yaml.textOf(value);
    if (isEtcdOnly(name)) {
      ofEtcd[name] ||= text ?? String(value);
      continue;
    }
    const earlier = flags[fieldOf(name)];
    const problem = NAMES.includes(name)
      ? (problemWith(name, text, earlier) ?? problemWithNull(name, yaml.nullWordOf(value)))
      : unknown(name);
    if (text === null || problem !== null) {
      const { line } = lines.linePos((key as Node).range?.[0] ?? 0);
      problems.push(`${file}, line ${line}: ${problem}`);
      // An empty value counts as unset, just like an empty environment variable.
    } else if (text !== "") flags[fieldOf(name)] = text;
  }
  // Report all problems together, because a file that was written for etcd may have several.
  if (problems.length > 0) throw new ConfigurationError(problems.join("\n"));
  return Object.keys(ofEtcd).length === 0 ? flags : { ...flags, ofEtcd };
}

function unknown(name: string): string {
  if (TLS_BLOCKS.has(name)) return `${name} must be a block of settings such as cert-file`;
  const similar = nearest(name, NAMES);
  const guess =
    similar === null ? "holdfast serve --help lists the flags" : `did you mean ${similar}?`;
  return `unknown flag "${name}"; ${guess}`;
}

function problemWith(name: string, text: string | null, earlier?: string): string | null {
  if (text === null) return `${name} must be a string or a list of strings`;
  if (text !== "" && earlier !== undefined && earlier !== text)
    return `${name} is set twice, inside and outside of a block`;
  // Reject a leading `~`, because the node would otherwise create a directory literally named `~`.
  return /^~(\/|$)/.test(text)
    ? `${name} must be a full path, because only a shell expands ~`
    : null;
}

/** Earlier releases read `data-dir: null` as a directory name, so a member's data may be there. */
function problemWithNull(name: string, word: string | null): string | null {
  if (name !== "data-dir" || word === null || !fs.existsSync(resolve(word, IDENTITY_NAME)))
    return null;
  return (
    `data-dir: ${word} selects the default directory, but ./${word} contains a member's data; ` +
    `write data-dir: ./${word} to keep that member`
  );
}

/** The YAML parser needs many times the size of its input in memory. */
const MAX_FILE_BYTES = 1_048_576;

function read(file: string): string {
  try {
    return fileText(file, fileBytes(fs, file, MAX_FILE_BYTES));
  } catch (error) {
    const why =
      "syscall" in (error as Error) ? unreadable(file, error as Error) : (error as Error).message;
    throw new ConfigurationError(`--config-file: ${why}`);
  }
}
