/**
 * Fully expanded versions of the types that are derived from the schemas. The compiler writes
 * inferred types in full into the declaration file. The declarations then no longer refer to
 * TypeBox, so programs that use the client's types do not need TypeBox. The exported values exist
 * only for their types and are never read.
 */
import type { Static } from "typebox";
import type { Leader } from "./schemas/election.js";
import type { EndReason, GrantRef, HeldBy, Holder, KeyRecord } from "./schemas/fields.js";
import type { Registry } from "./schemas/registry.js";

/** `infer` makes the compiler write the expanded type instead of this name. */
type WrittenOut<T> = T extends object
  ? T extends infer Shape
    ? { readonly [Field in keyof Shape]: WrittenOut<Shape[Field]> }
    : never
  : T;

const writtenOut = <T>(): WrittenOut<T> => undefined as unknown as WrittenOut<T>;

/** Transactions are recursive, so their types are written by hand in txn.ts. */
type Named = Exclude<keyof Registry, "kv.txn">;

export const params =
  /* @__PURE__ */ writtenOut<{
    [Name in Named]: Static<Registry[Name]["params"]>;
  }>();

export const results =
  /* @__PURE__ */ writtenOut<{
    [Name in Named]: Static<Registry[Name]["result"]>;
  }>();

interface Shapes {
  readonly keyRecord: typeof KeyRecord;
  readonly holder: typeof Holder;
  readonly leader: typeof Leader;
  readonly endReason: typeof EndReason;
  readonly grantRef: typeof GrantRef;
  readonly heldBy: typeof HeldBy;
}

export const shapes =
  /* @__PURE__ */ writtenOut<{
    [Name in keyof Shapes]: Static<Shapes[Name]>;
  }>();
