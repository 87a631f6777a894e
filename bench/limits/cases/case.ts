/** The form of a case: a state, and the most expensive request of its kind in that state. */
import type { OperationName, ParamsOf } from "holdfast-protocol";
import type { StateName } from "../states.js";
import type { World } from "../world.js";

export interface Case<Request> {
  readonly state: StateName;
  readonly about: string;
  /** Returns the n-th copy of the request. */
  readonly request: (world: World, n: number) => Request;
  readonly options: Options;
}

export interface Options {
  /** Runs before each measurement, to create what the request uses up. */
  readonly prepare?: (world: World) => Promise<unknown>;
  /** The request may be rejected. Any other case is invalid unless a single request succeeds. */
  readonly mayFail?: true;
  /** The request waits, so no response is expected. */
  readonly waits?: true;
  /** The namespace in which the request is made. */
  readonly namespace?: string;
  /** The caller is the user with the most permissions, instead of the administrator. */
  readonly asUser?: true;
  /** The cost is in the state and the preparation is slow, so only one transport is used. */
  readonly oneTransport?: true;
  /**
   * The request hashes a password. The node hashes a few passwords at a time on other threads, so a
   * larger flood would only make the run longer.
   */
  readonly hashes?: true;
}

export const inState = <const Request>(
  state: StateName,
  about: string,
  request: Case<Request>["request"],
  options: Options = {},
): Case<Request> => ({ state, about, request, options });

type AtLeastOne<T> = readonly [T, ...T[]];

/** The cases of all operations whose names begin with one of these groups. */
export type Cases<Group extends string = string> = {
  readonly [Name in OperationName as Name extends `${Group}.${string}` ? Name : never]: AtLeastOne<
    Case<ParamsOf<Name>>
  >;
};
