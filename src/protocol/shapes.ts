/** Types that several operations share. The schemas declare them. */
import type { Immutable } from "./operations.js";
import type { shapes } from "./written-out.js";

type Shapes = typeof shapes;

export type KeyRecord = Immutable<Shapes["keyRecord"]>;
export type Holder = Immutable<Shapes["holder"]>;
export type Leader = Immutable<Shapes["leader"]>;
export type EndReason = Shapes["endReason"];
/** Identifies a grant, either by its key or by lock name and token. */
export type GrantRef = Immutable<Shapes["grantRef"]>;
/** The grant that must still be held for a write to be executed. */
export type Guard = Immutable<Shapes["heldBy"]>;
