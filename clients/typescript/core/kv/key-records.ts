/** The objects that represent keys and key changes in the public API. */

import { listOf, pageOf } from "../protocol/parse.js";
import { bytesOf, textOf } from "../protocol/text.js";
import type { Fields } from "../request/call.js";
import type { Change, Entry } from "./kv-types.js";

/** A key-value entry whose byte arrays are created on demand. */
export class KeyRecord implements Entry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  declare readonly lease?: string;
  readonly #key: unknown;
  readonly #value: unknown;

  constructor(wire: Fields) {
    this.#key = wire.key;
    this.#value = wire.value;
    this.key = textOf(wire.key);
    this.value = textOf(wire.value);
    this.createRevision = wire.createRevision as number;
    this.modRevision = wire.modRevision as number;
    this.version = wire.version as number;
    if (typeof wire.lease === "string") this.lease = wire.lease;
  }

  /** The key exactly as received, used as the cursor for the next page. */
  get wireKey(): unknown {
    return this.#key;
  }

  get keyBytes(): Uint8Array {
    return bytesOf(this.#key);
  }

  get bytes(): Uint8Array {
    return bytesOf(this.#value);
  }
}

export const recordsOf = pageOf("records", one => new KeyRecord(one));

class ChangeRecord extends KeyRecord implements Change {
  readonly kind: "put" | "delete";
  readonly revision: number;
  declare readonly cause?: string;

  constructor(wire: Fields) {
    super(wire);
    this.revision = this.modRevision;
    this.kind = wire.kind === "delete" ? "delete" : "put";
    if (typeof wire.cause === "string") this.cause = wire.cause;
  }
}

export function changesOf(event: Fields): readonly Change[] {
  return listOf(event.changes, "changes").map(change => new ChangeRecord(change));
}
