/**
 * The table of how work ends: each kind of work, after each event. Every client fills in every
 * cell, so a new kind or event does not compile until it has a test in each client.
 */

export const KINDS = [
  /** A lock or leadership that the program holds through a handle, without a function. */
  "hold",
  /** A function or block that runs under a lock. */
  "lock function",
  /** A function that runs while its program leads an election. */
  "leader",
  /** A function that runs while its program owns a partition. */
  "partition",
  /** A queue worker's handler. */
  "item",
  /** A job worker's handler. */
  "run",
  /** A function that runs once per tick, without a stored job definition. */
  "tick",
] as const;

export const EVENTS = [
  /** The function returns, or the program releases its hold. */
  "return",
  /** The function throws or returns an error. */
  "failure",
  /** The lease expires, or the grant or claim is taken away. */
  "loss",
  /** `maxHoldMs` or `maxRunMs` passes. */
  "time limit",
  /** The process stops for longer than its TTL, and its timers have not fired yet. */
  "freeze",
  /** The machine sleeps for longer than the TTL or time limit, and its monotonic clock stops. */
  "suspension",
  /** The worker is told to finish its work and to take no more. */
  "drain",
  /** The client is closed. */
  "close",
] as const;

export type Kind = (typeof KINDS)[number];
export type Event = (typeof EVENTS)[number];

/** A test or conformance scenario. `title` is its title or function name, as the file spells it. */
export interface Proof {
  readonly file: string;
  readonly title: string;
}

/** The tests of a cell, or the reason why the client does not have it. */
export type Cell = readonly [Proof, ...Proof[]] | { readonly absent: string };

export interface ClientEndings {
  readonly cells: Readonly<
    Record<Kind, Readonly<Record<Event, Cell>> | { readonly absent: string }>
  >;
  /** The client's source files that hold something for the program or call its function. */
  readonly sites: {
    readonly directory: string;
    /** Matches the text of exactly those files, so that a new site must be added to `kinds`. */
    readonly pattern: RegExp;
    /** The kinds that each site implements, by its path relative to `directory`. */
    readonly kinds: Readonly<Record<string, readonly [Kind, ...Kind[]]>>;
  };
}
