/** The data that Raft persists and sends, and its encoding. Used by storage, peer and log. */
export { DecodeError } from "../../base/codec.js";
export { decodeMessage, encodeMessage } from "./codec.js";
export { decodeConfiguration, encodeConfiguration } from "./configuration.js";
export * from "./entry.js";
export type * from "./message.js";
