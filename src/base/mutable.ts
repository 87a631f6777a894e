/**
 * `T` while it is being built, for objects with optional fields on the hot path.
 *
 * On that path, assign optional fields individually or put the spread last. In Node 20, `{ a,
 * ...rest }` takes 50 ns, whereas in `{ ...rest, a }` each field that `rest` lacks takes a
 * microsecond.
 */
export type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };
