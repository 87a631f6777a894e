/** Empties the client's namespace, page by page. */
import { callOptions, checkOptions } from "./arguments.js";
import type { ClientContext } from "./context.js";
import { HoldfastError, OutcomeUnknownError, UnavailableError } from "./errors.js";
import { fieldsOf } from "./protocol/parse.js";
import type { Fields } from "./request/call.js";
import type { ClearOptions, NamespaceCounts } from "./types.js";

const CLEAR_OPTIONS = callOptions("force");

const pageIn = (ok: Fields) => ({ deleted: fieldsOf(ok.deleted, "deleted"), next: ok.cursor });

export async function clearNamespace(
  context: ClientContext,
  options: ClearOptions = {},
): Promise<NamespaceCounts> {
  checkOptions(options, CLEAR_OPTIONS);
  const sums: Record<string, number> = {};
  let cursor: unknown;
  do {
    const hasBegun = cursor !== undefined;
    const { deleted, next } = await context
      .request("namespace.clear", { force: options.force, cursor }, options, pageIn)
      .catch((error: unknown) => {
        const isOwn = error instanceof HoldfastError && error !== options.signal?.reason;
        throw isOwn && (hasBegun || error.outcome === "unknown") ? interrupted(error) : error;
      });
    for (const [kind, count] of Object.entries(deleted))
      sums[kind] = (sums[kind] ?? 0) + Number(count);
    cursor = next;
  } while (cursor !== undefined);
  return sums as unknown as NamespaceCounts;
}

/** The error of one page must not claim that the whole call had no effect. */
function interrupted(cause: HoldfastError): HoldfastError {
  const isOutage = cause instanceof UnavailableError || cause.outcome === "unknown";
  const why = isOutage ? `the cluster did not confirm a page (${cause.code})` : cause.message;
  return new OutcomeUnknownError({
    code: isOutage ? "OUTCOME_UNKNOWN" : cause.code,
    message: `${why}; the namespace may be partly cleared, so call clearNamespace again to finish`,
    retryable: false,
    outcome: "unknown",
    details: cause.details,
    cause,
  });
}
