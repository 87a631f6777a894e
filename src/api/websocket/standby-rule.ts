/**
 * Keeps clients away from a standby. A standby rejects the handshake with the same status as a node
 * that is starting, so clients of every release dial their next endpoint, and keep the standby in
 * their rounds until it has taken over. An operator's tool asks for an exception in the URL.
 */
import type { IncomingMessage } from "node:http";
import { ALLOW_STANDBY } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";

export const IS_STANDBY: Failure = {
  code: "UNAVAILABLE",
  message:
    "this node is a standby and serves no clients until it takes over; " +
    "use another member, or run holdfast status with only this endpoint",
  details: { isStandby: true },
};

export const allowsStandby = ({ url = "" }: IncomingMessage): boolean =>
  url.split(/[?&]/).includes(ALLOW_STANDBY);
