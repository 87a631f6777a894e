package holdfast.client;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The times at which one hold can end although its lease is renewed. Follows "Deadlines of grants
 * and items" in docs/internals/client-rules.md. The lease's monitor guards an instance.
 */
final class Limits {
  private static final String OVERDUE = "overdue";

  /** {@code notice} is the deadline as the cluster has stated it. */
  record Limit(long endMs, long marginMs, Fields notice) {
    long deadlineMs() {
      return endMs - marginMs;
    }

    boolean isTimeLimit() {
      return notice.text("reason").equals(OVERDUE);
    }
  }

  private final long marginMs;
  private final Map<String, Limit> byReason = new HashMap<>();
  private long extendedAtMs = -1;

  Limits(long marginMs) {
    this.marginMs = marginMs;
  }

  /** Applies the response to an attempt that was sent at {@code sentAtMs}. */
  void granted(Fields response, long sentAtMs) {
    if (response.has("deadline")) {
      Fields deadline = response.object("deadline");
      String reason = deadline.text("reason");
      long endMs = sentAtMs + Clock.atLeast(deadline.number("afterRequestMs"));
      long margin = reason.equals(OVERDUE) ? marginWithin(deadline.number("inMs")) : marginMs;
      byReason.put(reason, new Limit(endMs, margin, deadline));
    }
  }

  /** Applies the response to {@code queue.extend}. */
  void extended(Fields response, long sentAtMs) {
    byReason.remove(OVERDUE);
    granted(response, sentAtMs);
    extendedAtMs = Clock.now();
  }

  /** Adds a time limit that only this client enforces. */
  Limit limitTo(long durationMs) {
    var limit =
        new Limit(Clock.now() + durationMs, marginWithin(durationMs), Fields.of("reason", OVERDUE));
    byReason.put("own", limit);
    return limit;
  }

  /** A short time limit must leave time for the work. */
  private long marginWithin(long durationMs) {
    return Math.min(marginMs, durationMs / 5);
  }

  /** Applies a keep-alive. Each estimate of a deadline is early, so the latest one counts. */
  void renewed(long sentAtMs, List<Fields> notices) {
    byReason.remove("denied"); // The permission may have been given back.
    for (Fields notice : notices) {
      String reason = notice.text("reason");
      if (sentAtMs > extendedAtMs || !reason.equals(OVERDUE)) {
        raise(reason, sentAtMs + Clock.atLeast(notice.number("inMs")), notice);
      }
    }
  }

  private void raise(String reason, long endMs, Fields notice) {
    byReason.merge(
        reason,
        new Limit(endMs, marginMs, notice),
        (known, stated) -> new Limit(Math.max(known.endMs, endMs), known.marginMs, notice));
  }

  /** Whether the cluster's time limit may have been reached. */
  boolean isOver() {
    Limit limit = byReason.get(OVERDUE);
    return limit != null && Clock.now() >= limit.endMs;
  }

  /** Returns the limit with the earliest deadline, which is {@link Clock#NEVER} without limits. */
  Limit first() {
    var first = new Limit(Clock.NEVER, 0, Fields.NONE);
    for (Limit limit : byReason.values()) {
      first = limit.deadlineMs() < first.deadlineMs() ? limit : first;
    }
    return first;
  }
}
