/**
 * The interfaces through which modules access the system. The server provides the real
 * implementations, while the simulator and the tests provide their own. The Disk and Network
 * interfaces are in separate files.
 */

/**
 * Cancels the operation that returned this function. Does nothing if the operation has already
 * finished or been cancelled.
 */
export type Cancel = () => void;

export interface Clock {
  /**
   * Returns the milliseconds since an arbitrary starting point in this process. The value never
   * decreases and may be fractional.
   */
  monotonicMs(): number;
  /**
   * Returns the wall-clock time in milliseconds since 1970. Use it only for display and schedules.
   */
  wallMs(): number;
  /**
   * Runs the callback once, after at least `delayMs` (0 to 2^31-1), in a later event-loop
   * iteration.
   */
  after(delayMs: number, callback: () => void): Cancel;
  /** Returns true to end the slice of a `TimeBudget` early. Only simulated clocks implement it. */
  endsSlice?(): boolean;
}

/**
 * A stream of random integers. Each use of randomness gets its own stream, so that taking a number
 * for one purpose does not change the numbers that are generated for other purposes.
 */
export interface Random {
  /** Returns an integer from 0 to `bound` - 1. `bound` must be from 1 to 2^48. */
  below(bound: number): number;
}

/**
 * Converts between text and bytes. A *byte string* is a JavaScript string with one code unit
 * (0–255) per byte. Keys and values are stored as byte strings to save memory. A million 32-byte
 * values take only a third as much memory in byte strings as in byte arrays.
 */
export interface Bytes {
  /** Allocates a zero-filled array with its own memory. The array is never a view into a pool. */
  allocate(length: number): Uint8Array;
  /**
   * May free a large array early, unless the array is only a part of its memory. The array and its
   * views must not be used afterwards, and must never have been passed to a socket or a file.
   */
  release?(array: Uint8Array): void;
  /** Returns the bytes from `start` to `end` as a byte string. */
  latin1Read(from: Uint8Array, start: number, end: number): string;
  /** Writes a byte string at `offset`. The caller must ensure that the string fits. */
  latin1Write(into: Uint8Array, offset: number, text: string): void;
  /** Encodes text as UTF-8 and returns a byte string. Lone surrogates become U+FFFD. */
  utf8Encode(text: string): string;
  /** Decodes a byte string as UTF-8. Returns null if it is not valid UTF-8. */
  utf8Decode(bytes: string): string | null;
}

/** The cryptographic functions that passwords and tokens need. */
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
  /**
   * Checks a password against a hash. An empty hash never matches, but checking it takes as long as
   * checking a real hash.
   */
  checkPassword(password: string, hash: string, done: (fits: boolean) => void): void;
}

export interface Checksum {
  /**
   * Returns the CRC-32 (IEEE) of `bytes` as an unsigned 32-bit integer. To continue an earlier
   * checksum, pass that checksum as `seed` (default 0).
   */
  crc32(bytes: Uint8Array, seed?: number): number;
}

/** The order of the stages that run at the end of an event-loop iteration. */
export const STAGE = { requests: 0, log: 1, responses: 2, disk: 3 } as const;
export type TurnStage = (typeof STAGE)[keyof typeof STAGE];

export interface EndOfTurn {
  /**
   * Runs the callback once at the end of the event-loop iteration, after all available input has
   * been handled. `stage` defaults to the first stage.
   *
   * A scheduled callback may schedule another callback. The new callback runs in the same iteration
   * if it belongs to a later stage. Otherwise it runs in the next iteration.
   */
  schedule(callback: () => void, stage?: TurnStage): void;
}
