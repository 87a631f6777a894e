/** The environment of the programs in this folder, in an ordinary run or in a disaster run. */
import type { ErrorCode } from "holdfast-protocol";
import type { Client } from "../../../clients/typescript/core/index.js";
import type { SeededRandom } from "../../../src/base/random.js";
import type { TenantModel } from "./model.js";

/** The first tenant pushes the most. The last name is also a property of every object. */
export const TENANTS = ["big", "big", "big", "b", "c", "constructor"];

export interface Host {
  readonly client: Client;
  readonly random: SeededRandom;
  /** Returns the model of the current cluster. A recovery replaces the model. */
  model(): TenantModel;
  isOver(): boolean;
  /** Whether the cluster is lost, or has only just been recovered. */
  isInDisaster(): boolean;
  sleep(ms: number): Promise<void>;
  /** Pads a value to a drawn size. */
  sized(text: string): string;
  count(what: string): void;
  /** Ends the run, unless the error is one that faults cause or has one of the codes in `also`. */
  tolerate(error: unknown, also: readonly ErrorCode[]): void;
  fail(what: string): never;
}
