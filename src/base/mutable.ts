/**
 * A mutable version of `T`, used on the hot path to build an object that has optional fields.
 *
 * On the hot path, assign optional fields individually or put the spread last. In Node 20, `{ a,
 * ...rest }` takes 50 ns. `{ ...rest, a }` is much slower, because adding a new field after a
 * spread costs about a microsecond per field.
 */
export type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };
