/**
 * The payload of a log entry consists of a header (format version, cluster time, wall time) and
 * commands. Each command is prefixed by its length. The leader builds the payload from commands
 * that the receiving nodes have encoded.
 */

import { assert } from "../../../base/assert.js";
import { DecodeError, Reader, Writer } from "../../../base/codec.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import type { Bytes } from "../../../base/ports.js";
import { IMPOSING_CHANGES } from "../../core/access/declarations.js";
import { put, readKeeping } from "../../core/kv/put-codec.js";
import { NOBODY } from "../../kernel/caller.js";
import type { Caller, Command, Origin, RequestIdentity } from "../../kernel/command/command.js";
import { imposingNumbers } from "../../kernel/command/declare.js";
import type { Decoding } from "../../kernel/command/field.js";
import { Fingerprint } from "../../kernel/command/fingerprint.js";
import {
  ENTRY_FORMAT,
  FIRST_ENTRY_FORMAT,
  KEEPING_PUT,
  REQUEST_TAG,
} from "../../kernel/command/number.js";
import { RepeatedTexts } from "../../kernel/command/repeated.js";
import { SINCE } from "../../kernel/formats.js";
import { ENTRY_WORK } from "../../kernel/work.js";
import { writeCommand } from "./encode.js";
import { COMMAND_CODEC, COMMANDS } from "./table.js";

const IMPOSING_COMMANDS = imposingNumbers(COMMANDS);
const ACCESS_CHANGE = COMMANDS["access.change"].number;

/** What the leader must know about an encoded command to place it in an entry. */
export interface CommandHead {
  /** The work that the encoding node estimated, which is 0 for nearly all commands. */
  readonly work: number;
  /** See `Rules.imposesDeadline`. Each change to access control has a declaration of its own. */
  readonly imposesDeadline: boolean;
}

const UNREADABLE: CommandHead = { work: 0, imposesDeadline: false };

/** Reads the head of an encoded command, without decoding the command. */
function readHead(from: Reader): CommandHead {
  try {
    const work = skipToCommand(from);
    const number = from.count("command");
    const imposesDeadline =
      number === ACCESS_CHANGE
        ? IMPOSING_CHANGES.has(from.u8("change"))
        : IMPOSING_COMMANDS.has(number);
    return { work, imposesDeadline };
  } catch (error) {
    notReadable(error);
    return UNREADABLE;
  }
}

/** Builds one entry. Call `begin`, then `add` or `encode` for each command, then `finish`. */
export class EntryBuilder {
  readonly #into: Writer;
  readonly #scratch: Writer;
  readonly #head: Reader;
  #commands = 0;
  #work = 0;
  #format: number = ENTRY_FORMAT;
  #headerBytes = 0;

  constructor(bytes: Bytes) {
    this.#head = new Reader(bytes, bytes.allocate(0));
    this.#into = new Writer(bytes, 4096);
    this.#scratch = new Writer(bytes, 512);
  }

  get commands(): number {
    return this.#commands;
  }

  /**
   * Whether the entry's work budget has room for this command. The first command of an entry always
   * fits.
   */
  hasRoomFor({ work }: CommandHead): boolean {
    return this.#commands === 0 || this.#work + work <= ENTRY_WORK;
  }

  /** Size so far in bytes, header included. */
  get length(): number {
    return this.#into.length;
  }

  /**
   * Starts a new entry. Both times are in whole milliseconds. All members must be able to read
   * `format`.
   */
  begin(clusterTimeMs: number, wallTimeMs: number, format: number): void {
    this.#commands = 0;
    this.#work = 0;
    this.#format = format;
    this.#startWithHeader(clusterTimeMs, wallTimeMs);
  }

  /** Replaces the times of the current entry, and keeps its commands. */
  restamp(clusterTimeMs: number, wallTimeMs: number): void {
    const written = this.#into.view();
    this.#writeHeader(this.#scratch, clusterTimeMs, wallTimeMs);
    // The commands have to move only if a time needs another number of bytes.
    if (this.#scratch.length === this.#headerBytes) {
      written.set(this.#scratch.view());
      return;
    }
    this.#scratch.reset();
    this.#scratch.raw(written.subarray(this.#headerBytes));
    this.#startWithHeader(clusterTimeMs, wallTimeMs);
    this.#into.raw(this.#scratch.view());
  }

  #startWithHeader(clusterTimeMs: number, wallTimeMs: number): void {
    this.#writeHeader(this.#into, clusterTimeMs, wallTimeMs);
    this.#headerBytes = this.#into.length;
  }

  #writeHeader(into: Writer, clusterTimeMs: number, wallTimeMs: number): void {
    into.reset();
    into.count(this.#format);
    into.count(clusterTimeMs);
    into.count(wallTimeMs);
  }

  /** Adds a command as returned by `encodeCommand`. */
  add(encoded: Uint8Array, { work }: CommandHead = this.headOf(encoded)): void {
    assert(this.#into.length > 0, "begin an entry before adding to it");
    this.#into.array(encoded);
    this.#commands++;
    this.#work += work;
  }

  encode(command: Command, origin: Origin, request: RequestIdentity | null): void {
    this.#scratch.reset();
    writeCommand(this.#scratch, command, origin, request);
    this.add(this.#scratch.view());
  }

  headOf(encoded: Uint8Array): CommandHead {
    this.#head.reset(encoded);
    return readHead(this.#head);
  }

  /** Returns the payload as a separate byte array. */
  finish(): Uint8Array {
    this.#commands = 0;
    return this.#into.finish();
  }
}

/**
 * Skips the origin and the request identity that precede a command, and returns the command's
 * estimated work. See `writeCommand`.
 */
function skipToCommand(from: Reader): number {
  from.u32("origin");
  from.u16("origin");
  from.count("origin");
  let tag = from.u8("request");
  let work = 0;
  if (tag === REQUEST_TAG.work) {
    work = from.count("work");
    tag = from.u8("request");
  }
  if (tag === REQUEST_TAG.caller) {
    from.count("user");
    from.count("credential");
    tag = from.u8("request");
  }
  if (tag === REQUEST_TAG.namespace) {
    from.skip("namespace", from.remaining);
    tag = from.u8("request");
  }
  if (tag === REQUEST_TAG.none) return work;
  from.skip("identity", from.remaining);
  if (tag === REQUEST_TAG.client) {
    from.count("request number");
    from.count("low");
  }
  from.skip("identity", from.remaining);
  return work;
}

/**
 * Reads an entry command by command. To avoid allocations, the reader stores the current command in
 * its own fields, which are valid after `next()` returns true.
 *
 * Invalid bytes never cause an exception. `open` returns false if the header is unreadable, and
 * `next` stops at the first broken frame. If a frame is intact but its content is invalid,
 * `command` is null.
 */
export class EntryReader {
  readonly #entry: Reader;
  readonly #body: Reader;
  readonly #decoding: Decoding = { format: 0, end: -1 };
  #payload: Uint8Array;
  #frameAt = 0;
  #frameEnd = 0;

  format = 0;
  clusterTimeMs = 0;
  wallTimeMs = 0;

  originBoot = 0;
  originNumber = 0;
  /** The caller is kept as two numbers, because an object for each command would cost time. */
  callerUser = NOBODY.user;
  #credential = NOBODY.credential;
  /** See `Origin.namespace`. The field is "" if the command has none. */
  namespace = "";
  /** The client's id, or "" if the command has none. */
  client = "";
  number = 0;
  low = 0;
  sessionLease = "";
  idempotencyKey = "";
  /** The fingerprint that the caller sent with an idempotency key, or "". */
  keyFingerprint = "";
  /** The fingerprint of the command's body. It is set only if `client` is set. */
  readonly fingerprint = new Fingerprint();
  command: Command | null = null;
  /**
   * Explains why `command` is null. The text is "" if not even the command's origin could be read.
   */
  problem = "";

  constructor(bytes: Bytes) {
    this.#payload = bytes.allocate(0);
    const texts = new RepeatedTexts(bytes);
    this.#entry = new Reader(texts, this.#payload);
    this.#body = new Reader(texts, this.#payload);
  }

  get caller(): Caller {
    return { user: this.callerUser, credential: this.#credential };
  }

  /** See `Rules.dedupReserve`. */
  get mayUseReserve(): boolean {
    return this.command === null || COMMANDS[this.command.kind].dedupReserve;
  }

  /**
   * Reads the entry's header, and returns false if the header is invalid. If the entry's format is
   * too new, only `format` is read.
   */
  open(payload: Uint8Array): boolean {
    this.command = null;
    this.#payload = payload;
    this.#frameAt = 0;
    this.#frameEnd = payload.length;
    this.#entry.reset(payload);
    try {
      this.format = this.#entry.count("format");
      if (this.format < FIRST_ENTRY_FORMAT) return false;
      if (this.format > ENTRY_FORMAT) return true;
      this.clusterTimeMs = this.#entry.count("clusterTimeMs");
      this.wallTimeMs = this.#entry.count("wallTimeMs");
      return true;
    } catch (error) {
      return notReadable(error);
    }
  }

  next(): boolean {
    if (!this.nextFrame()) return false;
    this.read();
    return true;
  }

  /**
   * Finds the next command without decoding it. `next` calls this method first, and then calls
   * `read` to decode the command.
   */
  nextFrame(): boolean {
    if (this.#entry.remaining === 0) return false;
    let end: number;
    try {
      const length = this.#entry.count("command", SHARED_LIMITS.maxEntryBytes);
      if (length > this.#entry.remaining) return false;
      end = this.#entry.offset + length;
    } catch (error) {
      return notReadable(error);
    }
    this.#frameAt = this.#entry.offset;
    this.#frameEnd = end;
    this.#entry.reset(this.#payload, end);
    return true;
  }

  /**
   * The bytes of the current command. If no command has been reached yet, the bytes of the whole
   * entry.
   */
  get frame(): Uint8Array {
    return this.#payload.subarray(this.#frameAt, this.#frameEnd);
  }

  read(): void {
    this.#body.reset(this.#payload, this.#frameAt, this.#frameEnd);
    this.command = null;
    this.problem = "";
    let known = false;
    try {
      this.#readOrigin();
      known = true;
      this.#readRequest();
      const number = this.#body.count("command");
      const start = this.#body.offset;
      const command = this.#readCommand(number);
      if (this.client !== "") {
        const { end } = this.#decoding;
        const upTo = end < 0 ? this.#body.offset : end;
        this.fingerprint.take(this.#payload, start, upTo, number);
      }
      this.command = command;
    } catch (error) {
      notReadable(error);
      if (known && error instanceof DecodeError) this.problem = error.message;
    }
  }

  #readCommand(number: number): Command {
    const body = this.#body;
    const decoding = this.#decoding;
    decoding.format = this.format;
    decoding.end = -1;
    const isKeeping = number === KEEPING_PUT && this.format >= SINCE.keepingPuts;
    const command: Command = isKeeping
      ? { ...readKeeping(body), ...put.read(body, "kv.put", decoding, 0) }
      : COMMAND_CODEC.read(body, number, decoding);
    body.end("command");
    return command;
  }

  #readOrigin(): void {
    const low = this.#body.u32("origin");
    this.originBoot = this.#body.u16("origin") * 0x1_0000_0000 + low;
    this.originNumber = this.#body.count("origin");
  }

  #readRequest(): void {
    const body = this.#body;
    this.client = "";
    this.idempotencyKey = "";
    this.sessionLease = "";
    this.keyFingerprint = "";
    this.number = 0;
    this.low = 0;
    let tag = body.u8("request");
    if (tag === REQUEST_TAG.work && this.format >= SINCE.workBudget) {
      body.count("work");
      tag = body.u8("request");
    }
    this.callerUser = NOBODY.user;
    this.#credential = NOBODY.credential;
    if (tag === REQUEST_TAG.caller && this.format >= SINCE.users) {
      this.callerUser = body.count("user");
      this.#credential = body.count("credential");
      tag = body.u8("request");
    }
    this.namespace = "";
    if (tag === REQUEST_TAG.namespace && this.format >= SINCE.namespaceBoundary) {
      this.namespace = body.string("namespace", 256);
      tag = body.u8("request");
    }
    if (tag === REQUEST_TAG.none) return;
    if (tag === REQUEST_TAG.client) {
      const client = body.string("client", 16);
      if (client.length !== 16) throw body.error("client", "must have 16 digits");
      this.number = body.count("request number");
      this.low = body.count("low");
      this.sessionLease = body.string("session", 16);
      this.client = client;
    } else if (tag === REQUEST_TAG.idempotent) {
      const key = body.string("idempotency key", 256);
      if (key === "") throw body.error("idempotency key", "is empty");
      this.keyFingerprint = body.string("fingerprint", 64);
      this.idempotencyKey = key;
    } else {
      throw body.error("request", `is of unknown kind ${tag}`);
    }
  }
}

/** Treats a `DecodeError` as unreadable input. Any other error indicates a bug and is rethrown. */
function notReadable(error: unknown): false {
  if (error instanceof DecodeError) return false;
  throw error;
}

export interface DecodedCommand {
  readonly originBoot: number;
  readonly originNumber: number;
  readonly caller: Caller;
  readonly request: RequestIdentity | null;
  /** Null if the content is unreadable, in which case `problem` gives the reason. */
  readonly command: Command | null;
  readonly problem: string;
}

export interface DecodedEntry {
  readonly format: number;
  readonly clusterTimeMs: number;
  readonly wallTimeMs: number;
  readonly commands: readonly DecodedCommand[];
}

/**
 * Decodes a whole entry into objects, for tools and tests. Returns null if the entry is invalid.
 */
export function decodeEntry(bytes: Bytes, payload: Uint8Array): DecodedEntry | null {
  const reader = new EntryReader(bytes);
  if (!reader.open(payload)) return null;
  const { format, clusterTimeMs, wallTimeMs } = reader;
  const commands: DecodedCommand[] = [];
  if (format > ENTRY_FORMAT) return { format, clusterTimeMs: 0, wallTimeMs: 0, commands };
  while (reader.next()) {
    const { originBoot, originNumber, caller, command, problem } = reader;
    const request = requestOf(reader);
    commands.push({ originBoot, originNumber, caller, request, command, problem });
  }
  return { format, clusterTimeMs, wallTimeMs, commands };
}

function requestOf(reader: EntryReader): RequestIdentity | null {
  const { client, number, low, sessionLease, idempotencyKey, keyFingerprint } = reader;
  if (idempotencyKey !== "") return { key: idempotencyKey, fingerprint: keyFingerprint };
  if (client === "") return null;
  return { client, number, low, ...(sessionLease === "" ? {} : { lease: sessionLease }) };
}
