/**
 * The state that all parts of an open storage share: the ports, the identity, the throttle, and the
 * first failure, which stops everything. It holds no open file.
 */

import { assert } from "../base/assert.js";
import type { Disk } from "../base/disk.js";
import type { Bytes, Checksum, Random } from "../base/ports.js";
import type { Identity, StorageFailure, StorageLimits, StorageOptions } from "./contract.js";
import { type Coroutine, run, value } from "./coroutine.js";
import { StorageError } from "./failure.js";
import { OtherVoters } from "./other-voters.js";
import { SpaceNeed } from "./space-need.js";
import { Throttle } from "./throttle.js";

export class DataDirectory {
  readonly options: StorageOptions;
  readonly disk: Disk;
  readonly path: string;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  readonly random: Random;
  readonly limits: StorageLimits;
  readonly throttle: Throttle;
  readonly need: SpaceNeed;
  readonly voters = new OtherVoters();
  /** The number of files removed so far. A write that lacked room is retried if it has changed. */
  removals = 0;
  /** The directory's identity, which is set by recovery or by `initialize`. */
  identity: Identity | null = null;
  /** The reason why storage has stopped, which is either a failure or the caller's `close`. */
  failure: StorageFailure | null = null;
  /**
   * Set when `openStorage` has completed. A failure before that point is reported as the result of
   * `openStorage`.
   */
  isOpen = false;
  /** Called once with the failure, to stop everything that is open. */
  onFailure: (failure: StorageFailure) => void = () => {};
  /** Removes the files that recovery does not need. */
  makeRoom: () => Coroutine<void> = function* () {};
  /** Frees space by aborting the optional snapshots that are in progress. */
  abortSnapshots: () => Coroutine<void> = function* () {};
  #background = 0;
  #whenQuiet: (() => void) | null = null;

  constructor(options: StorageOptions) {
    this.options = options;
    this.disk = options.disk;
    this.path = options.directory;
    this.bytes = options.bytes;
    this.checksum = options.checksum;
    this.random = options.random;
    this.limits = options.limits;
    this.throttle = new Throttle(options.clock, options.limits.gapMs);
    this.need = new SpaceNeed(options.limits.segmentBytes);
  }

  file(name: string): string {
    return `${this.path}/${name}`;
  }

  get known(): Identity {
    assert(this.identity !== null, "an empty directory is initialised before it is written");
    return this.identity;
  }

  /**
   * Reports a failure. Only the first failure is reported, because any later failures are its
   * consequences.
   */
  fail(failure: StorageFailure): void {
    if (this.failure !== null) return;
    this.failure = failure;
    if (this.isOpen) this.options.onFatal(this.need.explain(failure));
    this.wind(failure);
  }

  /** Stops the storage. All waiting operations are resumed and then fail with `failure`. */
  wind(failure: StorageFailure): void {
    this.failure = failure;
    this.throttle.stop();
    this.onFailure(failure);
  }

  /** Runs work in the background. If the work fails, the storage fails. */
  background<T>(
    coroutine: Coroutine<T>,
    finished: (failure: StorageFailure | null, value: T | null) => void,
  ): void {
    this.#background += 1;
    run(coroutine, (failure, result) => {
      this.#background -= 1;
      if (failure !== null && failure !== this.failure) this.fail(failure);
      finished(failure, result);
      if (this.#background === 0) this.#whenQuiet?.();
    });
  }

  /** Runs background work whose failure does not stop the storage. */
  quietly(coroutine: Coroutine<void>, finished: (failure: StorageFailure | null) => void): void {
    this.#background += 1;
    run(coroutine, failure => {
      this.#background -= 1;
      finished(failure);
      if (this.#background === 0) this.#whenQuiet?.();
    });
  }

  /**
   * Runs the callback when no background work is left. After `wind`, no new work starts
   * automatically.
   */
  whenQuiet(callback: () => void): void {
    if (this.#background === 0) {
      callback();
      return;
    }
    this.#whenQuiet = () => {
      this.#whenQuiet = null;
      callback();
    };
  }

  /**
   * Performs one background write when the throttle allows it. An `urgent` write waits for no gap.
   * @throws StorageError when the storage has stopped
   */
  *inBackground<T>(urgent: boolean, write: Coroutine<T>): Coroutine<T> {
    yield* value<null>(begin => this.throttle.enter(() => begin(null, null), urgent));
    try {
      this.check();
      return yield* write;
    } finally {
      this.throttle.end();
    }
  }

  check(): void {
    if (this.failure !== null) throw new StorageError(this.failure);
  }
}
