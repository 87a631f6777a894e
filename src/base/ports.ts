/**
 * The interfaces through which modules use the system. The server provides the real ones, the
 * simulator and the tests their own. Disk and Network have separate files.
 */

/** Cancels the operation that returned it. Does nothing if called again or too late. */
export type Cancel = () => void;

export interface Clock {
  /** Milliseconds since an arbitrary start of this process; never goes back; may be fractional. */
  monotonicMs(): number;
  /** Milliseconds since 1970 by the machine's wall clock. For display and schedules only. */
  wallMs(): number;
  /**
   * Calls back once, not before `delayMs` (0 … 2^31-1) have passed, in a separate event-loop
   * iteration.
   */
  after(delayMs: number, callback: () => void): Cancel;
}

/** A stream of random integers. Each purpose has its own stream, so that they are independent. */
export interface Random {
  /** An integer from 0 to bound-1; `bound` from 1 to 2^48. */
  below(bound: number): number;
}

/**
 * Text and bytes. A *byte string* is a JavaScript string of code units 0–255, one per byte. Keys
 * and values have this form (a million 32-byte values cost a third of what byte arrays cost).
 */
export interface Bytes {
  /** A zeroed array with its own memory, never a view of a pool. */
  allocate(length: number): Uint8Array;
  /** The bytes from `start` to `end` as a byte string. */
  latin1Read(from: Uint8Array, start: number, end: number): string;
  /** Writes a byte string at `offset`; the caller has made sure that it fits. */
  latin1Write(into: Uint8Array, offset: number, text: string): void;
  /** Text to the byte string of its UTF-8 form. Lone surrogates become U+FFFD. */
  utf8Encode(text: string): string;
  /** The byte string's text, or null when it is not valid UTF-8. */
  utf8Decode(bytes: string): string | null;
}

/** Cryptography for users and tokens. */
export interface Secrets {
  /** Generates a secret of 43 random characters (256 bits). */
  draw(): string;
  /** The SHA-256 hash of a byte string, as a byte string of length 32. */
  digest(text: string): string;
  /**
   * Hashes a password with a slow algorithm and a random salt, on another thread. The resulting
   * `hash` has at most 512 characters.
   */
  hashPassword(password: string, done: (hash: string) => void): void;
  /** Checks a password against a hash. An empty hash takes just as long and never matches. */
  checkPassword(password: string, hash: string, done: (fits: boolean) => void): void;
}

export interface Checksum {
  /** CRC-32 (IEEE) of `bytes`, continued from `seed` (default 0); an unsigned 32-bit integer. */
  crc32(bytes: Uint8Array, seed?: number): number;
}

/** The order of the stages that run at the end of an event-loop iteration. */
export const STAGE = { requests: 0, log: 1, responses: 2, disk: 3 } as const;
export type TurnStage = (typeof STAGE)[keyof typeof STAGE];

export interface EndOfTurn {
  /**
   * Calls back once at the end of the event-loop iteration, after all ready input has been handled.
   * `stage` defaults to the first stage. If this is called from such a callback, the new callback
   * runs in the same iteration only if its stage is later, and otherwise in the next iteration.
   */
  schedule(callback: () => void, stage?: TurnStage): void;
}
