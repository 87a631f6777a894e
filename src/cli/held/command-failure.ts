/** Decides which errors of a worker's command still have to be reported. */
import { StuckError } from "holdfast-client";

/** Thrown after a message about CMD's exit, so that the worker counts the failure. */
export class ReportedFailure extends Error {}

/** A command that still has its hold is not stuck, because it is killed if it does not stop. */
export const needsReport = (error: unknown, hold: { readonly remainingMs: number }): boolean =>
  !(error instanceof ReportedFailure || (error instanceof StuckError && hold.remainingMs > 0));
