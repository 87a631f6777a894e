/** Formats what a worker with `errorDetails` stores. `queue-rules.md` describes the format. */
import { LIMITS, STACK_MARKER } from "holdfast-protocol";
import { bytesOf, textWithin } from "../protocol/text.js";

const SUMMARY_BYTES = 500;
const FRAME_BYTES = 200;
/** A longer chain keeps its first errors and its root cause. */
const SHOWN_ERRORS = 4;
const MAX_DEPTH = 16;
const MAX_STACK_LENGTH = 4_096;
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
 * Lists the simple fields of an object, and of its member `error`, where many HTTP APIs put the
 * reason. Other members stay out, because they may be whole requests with their credentials.
 */
function fieldsOf(object: object, prefix = ""): string[] {
  return Object.entries(object).flatMap(([name, value]: [string, unknown]) => {
    if (name === "error" && prefix === "" && typeof value === "object" && value !== null)
      return fieldsOf(value, "error.");
    const isSimple = ["string", "number", "bigint", "boolean"].includes(typeof value);
    return isSimple && value !== "" ? `${prefix}${name}: ${value}`.replace(/\s+/g, " ") : [];
  });
}

/** An object without a message and a stack is described by its fields instead of frames. */
function linesOf(error: Thrown): string[] {
  const [stack, message] = [textIn(error.stack), textIn(error.message)];
  if (stack === "" && message === "") return fieldsOf(error);
  // V8 starts the stack with the message, which may itself contain frames.
  const rest = stack.replace(message, "").slice(0, MAX_STACK_LENGTH);
  const frames = rest.match(/(?<=^ +)at .*|^[^\s@]*@.*:\d+$/gm) ?? [];
  return frames.filter(frame => !OWN_FRAME.test(frame));
}

/** Returns the first frames that fit into `bytes`, each followed by a line feed. */
function framesOf(error: Thrown, bytes: number): string {
  let frames = "";
  for (const frame of linesOf(error)) {
    const line = `${textWithin(frame, FRAME_BYTES)}\n`;
    if (sizeOf(frames + line) > bytes) break;
    frames += line;
  }
  return frames;
}

/** Returns the error's type, causes and first frames, within the size of an item's error. */
export function errorDetails(error: unknown): string {
  const chain = chainOf(error);
  const [outer = {}, root = {}] = [chain[0], chain.slice(1).at(-1)];
  const head = summaryOf(chain) + STACK_MARKER;
  const room = LIMITS.remarkBytes - sizeOf(head);
  const title = `${textWithin(`caused by ${typeOf(root) || "Object"}`, FRAME_BYTES)}\n`;
  const ofRoot = framesOf(root, room / 2 - sizeOf(title));
  const tail = ofRoot && title + ofRoot;
  return `${head}${framesOf(outer, room - sizeOf(tail))}${tail}`;
}
