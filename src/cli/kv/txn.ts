/** `txn` runs a transaction that is read from a JSON file. */
import type { Txn } from "holdfast-client";
import { fileText, LIMITS } from "holdfast-protocol";
import { type CommonOptions, complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { withBytes } from "../frame/output/json.js";
import { action, clusterCommand } from "../frame/program.js";
import { readInput } from "./input.js";

const HELP = `
{"compare": [{"key": "a", "target": "modRevision", "op": "=", "to": 7},
             {"key": "state", "target": "value", "op": "=", "value": "open"}],
 "success": [{"put": {"key": "a", "value": "1"}}, {"delete": {"prefix": "b/"}}],
 "failure": [{"range": {"key": "a"}}]}

The targets version, createRevision and modRevision are compared with "to", the
target value with "value", and the target lease with "lease". Values compare as
bytes, so pad numbers with zeros.

Exit codes: 0 the success branch was taken, 1 the failure branch.`;

/** As JSON, a transaction can be larger than the frame that carries it. */
const MAX_BYTES = 2 * LIMITS.frameBytes;
/** Far more than a valid transaction needs, so that the node reports the exact limit. */
const MAX_DEPTH = 64;

function checkSize(bytes: number): void {
  if (bytes > MAX_BYTES)
    throw new Error(`the input exceeds the limit of ${MAX_BYTES / 2 ** 20} MiB for a transaction`);
}

/** Runs before the parser, because deep nesting exhausts the memory or the stack. */
function checkDepth(json: string): void {
  let [depth, isInString] = [0, false];
  for (let at = 0; at < json.length && depth <= MAX_DEPTH; at += 1) {
    const character = json[at];
    if (character === "\\") at += 1;
    else if (character === '"') isInString = !isInString;
    else if (!isInString && (character === "[" || character === "{")) depth += 1;
    else if (!isInString && (character === "]" || character === "}")) depth -= 1;
  }
  if (depth > MAX_DEPTH)
    throw new Error(
      `the input is nested too deeply; the limit is ${LIMITS.txnDepth} levels of transactions`,
    );
}

/**
 * Reads and parses the transaction. The messages of thrown errors are meant to be shown to the
 * user.
 */
async function txnFrom(file: string | undefined): Promise<Txn> {
  const name = file ?? "standard input";
  const text = fileText(name, await readInput(file, { checkSize }));
  checkDepth(text);
  if (text.trim() === "") throw new Error(`${name} is empty`);
  const transaction = withBytes(JSON.parse(text));
  if (typeof transaction !== "object" || transaction === null || Array.isArray(transaction)) {
    throw new Error('it must be a JSON object: {"compare": […], "success": […], "failure": […]}');
  }
  return transaction as Txn; // The node validates the contents.
}

export function txn() {
  const command = clusterCommand(
    "txn",
    "Run a transaction written as JSON, and print the result as JSON.",
  )
    .argument("[file]", "the transaction (default or -: read from standard input)")
    .addHelpText("after", HELP);
  return action<CommonOptions>(command, async ([file], options) => {
    let transaction: Txn;
    try {
      transaction = await txnFrom(file);
    } catch (error) {
      return complain(`txn: ${error instanceof Error ? error.message : error}`, options);
    }
    return withContext(options, async ({ client, printJson }) => {
      const result = await client.kv.txn(transaction);
      printJson(result);
      return result.succeeded ? EXIT.done : EXIT.negative;
    });
  });
}
