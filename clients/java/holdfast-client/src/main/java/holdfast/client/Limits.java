package holdfast.client;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The times at which one hold can end although its lease is renewed. Follows "Deadlines of grants
 * and items" in docs/internals/client-rules.md. It takes no lock; see {@link Threads}.
 */
final class Limits {
  private static final String OVERDUE = "overdue";
  private static final String OWN = "own";

  /** {@code notice} is the deadline as the cluster has stated it. */
  record Limit(long endMs, long marginMs, Fields notice) {
    long deadlineMs() {
      return endMs - marginMs;
    }

    boolean isTimeLimit() {
      return notice.text("reason").equals(OVERDUE);
    }
  }

  /** Each change replaces the whole state. */
  private record State(Map<String, Limit> byReason, long extendedAtMs) {}

  private final long marginMs;
  private final AtomicReference<State> state = new AtomicReference<>(new State(Map.of(), -1));

  Limits(long marginMs) {
    this.marginMs = marginMs;
  }

  /** Applies the response to an attempt that was sent at {@code sentAtMs}. */
  void granted(Fields response, long sentAtMs) {
    state.updateAndGet(
        old -> {
          Map<String, Limit> byReason = new HashMap<>(old.byReason);
          putStated(byReason, response, sentAtMs);
          return new State(byReason, old.extendedAtMs);
        });
  }

  /** Applies the response to {@code queue.extend}. */
  void extended(Fields response, long sentAtMs) {
    state.updateAndGet(
        old -> {
          Map<String, Limit> byReason = new HashMap<>(old.byReason);
          byReason.remove(OVERDUE);
          putStated(byReason, response, sentAtMs);
          return new State(byReason, Clock.now());
        });
  }

  private void putStated(Map<String, Limit> byReason, Fields response, long sentAtMs) {
    if (response.has("deadline")) {
      Fields deadline = response.object("deadline");
      String reason = deadline.text("reason");
      long endMs = sentAtMs + Clock.atLeast(deadline.number("afterRequestMs"));
      long margin = reason.equals(OVERDUE) ? marginWithin(deadline.number("inMs")) : marginMs;
      byReason.put(reason, new Limit(endMs, margin, deadline));
    }
  }

  /** Sets a time limit that only this client enforces. */
  void limitTo(long durationMs) {
    var limit =
        new Limit(Clock.now() + durationMs, marginWithin(durationMs), Fields.of("reason", OVERDUE));
    state.updateAndGet(
        old -> {
          Map<String, Limit> byReason = new HashMap<>(old.byReason);
          byReason.put(OWN, limit);
          return new State(byReason, old.extendedAtMs);
        });
  }

  /** Returns the margin of the limit that {@link #limitTo} has set. */
  long ownMarginMs() {
    return state.get().byReason.get(OWN).marginMs;
  }

  /** A short time limit must leave time for the work. */
  private long marginWithin(long durationMs) {
    return Math.min(marginMs, durationMs / 5);
  }

  /** Applies a keep-alive. Each estimate of a deadline is early, so the latest one counts. */
  void renewed(long sentAtMs, List<Fields> notices) {
    state.updateAndGet(
        old -> {
          Map<String, Limit> byReason = new HashMap<>(old.byReason);
          byReason.remove("denied"); // The permission may have been given back.
          for (Fields notice : notices) {
            if (sentAtMs > old.extendedAtMs || !notice.text("reason").equals(OVERDUE)) {
              raise(byReason, sentAtMs + Clock.atLeast(notice.number("inMs")), notice);
            }
          }
          return new State(byReason, old.extendedAtMs);
        });
  }

  private void raise(Map<String, Limit> byReason, long endMs, Fields notice) {
    byReason.merge(
        notice.text("reason"),
        new Limit(endMs, marginMs, notice),
        (known, stated) -> new Limit(Math.max(known.endMs, endMs), known.marginMs, notice));
  }

  /** Whether the cluster's time limit may have been reached. */
  boolean isOver() {
    Limit limit = state.get().byReason.get(OVERDUE);
    return limit != null && Clock.now() >= limit.endMs;
  }

  /** Returns the limit with the earliest deadline, which is {@link Clock#NEVER} without limits. */
  Limit first() {
    var first = new Limit(Clock.NEVER, 0, Fields.NONE);
    for (Limit limit : state.get().byReason.values()) {
      first = limit.deadlineMs() < first.deadlineMs() ? limit : first;
    }
    return first;
  }
}
