/**
 * The entry point of `holdfast-client/redlock`, which implements the API of the npm package
 * `redlock` 5 on top of a Holdfast client. It runs in Node.
 */
export { both } from "./both.js";
export { ExecutionError, ResourceLockedError } from "./errors.js";
export { Lock } from "./lock.js";
export { Locker } from "./locker.js";
export type { RedisLock, RedisRedlock } from "./redis.js";
export { Redlock, Redlock as default } from "./redlock.js";
export type * from "./types.js";
