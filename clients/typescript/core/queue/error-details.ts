/** Formats what a worker with `errorDetails` stores. `queue-rules.md` describes the format. */
import { isSecretName, LIMITS, maskSecrets, STACK_MARKER } from "holdfast-protocol";
import { bytesOf, textWithin } from "../protocol/text.js";

const SUMMARY_BYTES = 500;
const FRAME_BYTES = 200;
/** A longer chain keeps its first errors and its root cause. */
const SHOWN_ERRORS = 4;
const MAX_DEPTH = 16;
const MAX_STACK_LENGTH = 4_096;
const MAX_FIELDS = 32;
/** The names of secrets that `isSecretName` does not know. */
const SECRET_FIELD = /(?:authorization|cookie|^(?:pass|pwd|auth|jwt))$/i;
const GAP = " ... ";
/** Frames of the installed client and of the runtime's hooks would displace the program's. */
const OWN_FRAME = /node_modules[\\/]holdfast(-client)?[\\/]|node:async_hooks/;
const CAUSED_BY = "; caused by ";

/** The fields are read from any object, because an error may come from another realm. */
interface Thrown {
  readonly name?: unknown;
  readonly message?: unknown;
  readonly code?: unknown;
  readonly stack?: unknown;
  readonly cause?: unknown;
  readonly errors?: unknown;
}

const textIn = (field: unknown): string => (typeof field === "string" ? field : "");
const sizeOf = (text: string): number => bytesOf(text).length;

/** Cuts out the middle, because a long message often ends with its reason. */
function clipped(text: string, bytes: number): string {
  if (sizeOf(text) <= bytes) return text;
  const half = (bytes - GAP.length) / 2;
  const reversed = (part: string): string => [...part].reverse().join("");
  const end = reversed(textWithin(reversed(text.slice(-bytes)), half));
  return textWithin(text, half) + GAP + end;
}

function chainOf(error: unknown): Thrown[] {
  const chain: Thrown[] = [];
  for (let one = error; chain.length < MAX_DEPTH && !chain.includes(one as Thrown); ) {
    const thrown: Thrown = typeof one === "object" && one !== null ? one : { message: String(one) };
    chain.push(thrown);
    // A failed connection to several addresses is an `AggregateError` without a message.
    one = thrown.cause ?? (Array.isArray(thrown.errors) ? thrown.errors[0] : undefined);
    if (one === undefined) break;
  }
  chain.splice(SHOWN_ERRORS - 1, chain.length - SHOWN_ERRORS);
  return chain;
}

/** A subclass that sets no `name` would otherwise appear as `Error`. */
function typeOf(error: Thrown): string {
  const name = textIn(error.name);
  return name === "Error" ? textIn(error.constructor?.name) || name : name;
}

function summaryOf(chain: readonly Thrown[]): string {
  const texts: string[] = [];
  for (const error of chain) {
    const [type, code] = [typeOf(error), textIn(error.code)];
    const message = textIn(error.message).replace(/\s+/g, " ").trim();
    const title = code === "" || message.includes(code) ? type : `${type} [${code}]`.trim();
    // A wrapper often repeats the message of its cause, but a cut must not lose the root cause.
    const earlier = texts.join("");
    const mayBeCut = error === chain.at(-1) && sizeOf(earlier + CAUSED_BY + title) > SUMMARY_BYTES;
    const parts = [title, earlier.includes(message) && !mayBeCut ? "" : message].filter(Boolean);
    // The fields of a plain object follow the marker, because the summary reaches notifications.
    const text = parts.join(": ") || message || "Object";
    texts.push(texts.length === 0 ? text : CAUSED_BY + text);
  }
  return texts.reduce((summary, text, at) => {
    // A text gets an equal share, or all that the later texts leave.
    const [room, later] = [SUMMARY_BYTES - sizeOf(summary), sizeOf(texts.slice(at + 1).join(""))];
    return summary + clipped(text, Math.max(Math.floor(room / (texts.length - at)), room - later));
  }, "");
}

/**
 * Lists the simple fields of a plain object, and of its member `error`, where many HTTP APIs put
 * the reason. Other members stay out, because they may be whole requests with their credentials.
 */
function fieldsOf(object: unknown, prefix = ""): string[] {
  if (Object.prototype.toString.call(object) !== "[object Object]") return [];
  const names = Object.keys(object as object).slice(0, MAX_FIELDS);
  return names.flatMap(name => {
    // A getter could throw.
    const value: unknown = Object.getOwnPropertyDescriptor(object, name)?.value;
    if (name === "error" && prefix === "" && typeof value === "object")
      return fieldsOf(value, "error.");
    const isSimple = ["string", "number", "bigint", "boolean"].includes(typeof value);
    if (!isSimple || value === "" || isSecretName(name) || SECRET_FIELD.test(name)) return [];
    const text = String(value).slice(0, MAX_STACK_LENGTH).replace(/\s+/g, " ");
    return `${prefix}${name}: ${maskSecrets(text)}`;
  });
}

function framesOf({ stack, message }: Thrown): string[] {
  // V8 starts the stack with the message, which may itself contain frames.
  const rest = textIn(stack).replace(textIn(message), "").slice(0, MAX_STACK_LENGTH);
  const frames = rest.match(/(?<=^ +)at .*|^[^\s@]*@.*:\d+$/gm) ?? [];
  return frames.filter(frame => !OWN_FRAME.test(frame));
}

/** Returns the first lines that fit into `bytes`, each followed by a line feed. */
function linesWithin(lines: readonly string[], bytes: number): string {
  let text = "";
  for (const whole of lines) {
    const line = `${textWithin(whole, FRAME_BYTES)}\n`;
    if (sizeOf(text + line) > bytes) break;
    text += line;
  }
  return text;
}

/** Returns the error's type, causes and first frames, within the size of an item's error. */
export function errorDetails(error: unknown): string {
  const chain = chainOf(error);
  const [outer = {}, root = {}] = [chain[0], chain.slice(1).at(-1)];
  const head = summaryOf(chain) + STACK_MARKER;
  const room = LIMITS.remarkBytes - sizeOf(head);
  const title = `${textWithin(`caused by ${typeOf(root)}`, FRAME_BYTES)}\n`;
  const ofRoot = linesWithin(framesOf(root), room / 2 - sizeOf(title));
  const tail = ofRoot && title + ofRoot;
  // Only the thrown value shows its fields, because a cause is often the program's own data.
  const isBare = textIn(outer.stack) === "" && textIn(outer.message) === "";
  const lines = isBare ? fieldsOf(outer) : framesOf(outer);
  return `${head}${linesWithin(lines, room - sizeOf(tail))}${tail}`;
}
