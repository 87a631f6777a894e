/**
 * The format of a backup file. A header describes the backup, and the state follows in pieces. The
 * API streams this format, and `holdfast backup verify` and `restore` read it. All numbers are
 * little-endian.
 *
 *     HFBACKUP, version (4 bytes), length (4), that many bytes of JSON, checksum (4)
 *     length (4, up to 1 MiB), that many bytes of the state, checksum (4) … for each piece
 *     0 (4), size of the state (8), checksum (4)
 *
 * Each checksum is the CRC-32 of all preceding bytes in the file, excluding the other checksums.
 * The checksums therefore reveal missing or reordered pieces. A truncated file is detected because
 * it lacks the final record.
 *
 * A node that aborts a download has already sent its HTTP status. In place of the next piece, it
 * sends `HFABORTED `, the reason in ASCII and a newline, and then breaks the connection.
 */
import { DecodeError, Reader, Writer } from "./codec.js";
import type { Bytes, Checksum } from "./ports.js";

const MAGIC = "HFBACKUP";
const ABORTED = "HFABORTED ";
/** The first four bytes of `ABORTED`, read as the length of a piece. */
const ABORTED_LENGTH = 0x42414648;
const VERSION = 1;
const MAX_HEADER_BYTES = 1024 * 1024;
const MAX_PIECE_BYTES = 1024 * 1024;
const HEAD_BYTES = MAGIC.length + 8;

export interface BackupMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** Describes a backup. Of these fields, only the last four affect a restore. */
export interface BackupHeader {
  readonly clusterId: string;
  /** The name of the node that created the backup. */
  readonly node: string;
  /** The program's version. */
  readonly version: string;
  /** The last log entry that the backup includes, and the revision after that entry. */
  readonly index: number;
  readonly revision: number;
  /**
   * The revision at which etcd was read, if the backup is a copy of an etcd cluster. The cluster
   * ID, the version and the members are then etcd's.
   */
  readonly etcdRevision?: number;
  /** The time at which the backup was started, by the clock of the node that created it. */
  readonly wallMs: number;
  /** True if the node did not confirm that it was up to date. Its state may then be much older. */
  readonly isLocal?: boolean;
  readonly members: readonly BackupMember[];
}

/** Produces the bytes of a backup file. Call `header`, then `piece` for each piece, then `end`. */
export class BackupEncoder {
  readonly #writer: Writer;
  readonly #bytes: Bytes;
  readonly #checksum: Checksum;
  #crc = 0;
  #sizeBytes = 0;

  constructor(bytes: Bytes, checksum: Checksum) {
    this.#writer = new Writer(bytes, 1024);
    this.#bytes = bytes;
    this.#checksum = checksum;
  }

  header(header: BackupHeader): Uint8Array {
    const text = this.#bytes.utf8Encode(JSON.stringify(header));
    const encoded = this.#bytes.allocate(text.length);
    this.#bytes.latin1Write(encoded, 0, text);
    const magic = this.#bytes.allocate(MAGIC.length);
    this.#bytes.latin1Write(magic, 0, MAGIC);
    this.#writer.raw(magic);
    this.#writer.u32(VERSION);
    this.#writer.u32(encoded.length);
    this.#writer.raw(encoded);
    return this.#sealed();
  }

  /** Encodes 1 to {@link MAX_PIECE_BYTES} bytes of the state. */
  piece(content: Uint8Array): Uint8Array {
    this.#sizeBytes += content.length;
    this.#writer.u32(content.length);
    this.#writer.raw(content);
    return this.#sealed();
  }

  end(): Uint8Array {
    this.#writer.u32(0);
    this.#writer.u53(this.#sizeBytes);
    return this.#sealed();
  }

  /** Replaces the remaining pieces and the end. */
  aborted(reason: string): Uint8Array {
    const text = `${ABORTED}${reason}\n`;
    const notice = this.#bytes.allocate(text.length);
    this.#bytes.latin1Write(notice, 0, text);
    return notice;
  }

  #sealed(): Uint8Array {
    this.#crc = this.#checksum.crc32(this.#writer.view(), this.#crc);
    this.#writer.u32(this.#crc);
    return this.#writer.finish();
  }
}

/**
 * Reads a backup file sequentially, in parts of any size. Throws DecodeError if the file is
 * corrupt, with an offset that counts from the start of the file.
 */
export class BackupDecoder {
  readonly #bytes: Bytes;
  readonly #checksum: Checksum;
  readonly #take: (content: Uint8Array) => void;
  #rest: Uint8Array;
  /** The file offset of the first byte of `#rest`. */
  #offset = 0;
  #crc = 0;
  #sizeBytes = 0;
  #header: BackupHeader | null = null;
  #isComplete = false;

  /** `take` receives the bytes of the state, as views that are valid only during the call. */
  constructor(bytes: Bytes, checksum: Checksum, take: (content: Uint8Array) => void) {
    this.#bytes = bytes;
    this.#checksum = checksum;
    this.#take = take;
    this.#rest = bytes.allocate(0);
  }

  get header(): BackupHeader | null {
    return this.#header;
  }

  /** The checksum of everything that has been read so far. */
  get crc32(): number {
    return this.#crc;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  add(part: Uint8Array): void {
    this.#rest = this.#joined(part);
    for (;;) {
      const used = this.#header === null ? this.#readHeader() : this.#readPiece();
      if (used === 0) return;
      this.#rest = this.#rest.subarray(used);
      this.#offset += used;
    }
  }

  finish(): BackupHeader {
    const { length } = this.#rest;
    if (this.#header !== null && this.#isComplete) return this.#header;
    const end = this.#offset + length;
    // Detects a file that is too short to be a backup. The signature needs no check here, because a
    // longer file with the wrong signature was rejected while it was being read.
    const isOther = this.#header === null && length < HEAD_BYTES;
    throw new DecodeError("backup", end, isOther ? "is no backup" : "cut short");
  }

  #joined(part: Uint8Array): Uint8Array {
    const before = this.#rest;
    if (before.length === 0) return part;
    const all = this.#bytes.allocate(before.length + part.length);
    all.set(before);
    all.set(part, before.length);
    return all;
  }

  /** Returns the number of bytes consumed, or 0 if the header is incomplete. */
  #readHeader(): number {
    if (this.#rest.length < HEAD_BYTES) return 0;
    const reader = new Reader(this.#bytes, this.#rest);
    const magic = reader.raw("magic", MAGIC.length);
    if (this.#bytes.latin1Read(magic, 0, magic.length) !== MAGIC)
      throw this.#error("beginning", "is not that of a backup");
    const version = reader.u32("version");
    if (version > VERSION)
      throw this.#error("format", `${version} is newer than ${VERSION}: use a newer version`);
    const length = reader.u32("header");
    if (length > MAX_HEADER_BYTES) throw this.#error("header", "is damaged");
    if (reader.remaining < length + 4) return 0;
    const text = reader.raw("header", length);
    this.#check(reader, "header");
    this.#header = this.#parsed(this.#bytes.latin1Read(text, 0, length));
    return reader.offset;
  }

  #parsed(text: string): BackupHeader {
    try {
      return JSON.parse(this.#bytes.utf8Decode(text) ?? "") as BackupHeader;
    } catch {
      throw this.#error("header", "is no JSON");
    }
  }

  #readPiece(): number {
    if (this.#rest.length < 4) return 0;
    if (this.#isComplete) throw this.#error("backup", "goes on after its end");
    const reader = new Reader(this.#bytes, this.#rest);
    const length = reader.u32("length");
    if (length === ABORTED_LENGTH)
      throw this.#error("download", "was aborted by the node, whose log gives the reason");
    if (length > MAX_PIECE_BYTES) throw this.#error("piece", "is damaged");
    if (reader.remaining < (length === 0 ? 8 : length) + 4) return 0;
    if (length === 0) {
      const sizeBytes = reader.u53("size");
      this.#check(reader, "end");
      if (sizeBytes !== this.#sizeBytes) throw this.#error("size", "is not that of the pieces");
      this.#isComplete = true;
      return reader.offset;
    }
    const content = reader.raw("piece", length);
    this.#check(reader, "piece");
    this.#sizeBytes += length;
    this.#take(content);
    return reader.offset;
  }

  /** Verifies the bytes that were read since the previous checksum. */
  #check(reader: Reader, what: string): void {
    const crc = this.#checksum.crc32(this.#rest.subarray(0, reader.offset), this.#crc);
    if (reader.u32("checksum") !== crc) throw this.#error(what, "fails its checksum");
    this.#crc = crc;
  }

  #error(what: string, problem: string): DecodeError {
    return new DecodeError(what, this.#offset, problem);
  }
}
