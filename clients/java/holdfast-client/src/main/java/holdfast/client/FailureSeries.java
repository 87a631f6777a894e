package holdfast.client;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Consecutive failures of a worker. Failures also expire, because an idle worker has no success
 * that would end the series.
 */
final class FailureSeries {
  private static final int FAILING_SUBJECTS = 3;
  private static final long FORGET_MS = 120_000;

  /** How long an immediate failure may take to recur. */
  private static final long RETRY_MS = 5000;

  private static final long FIRST_PAUSE_MS = 1000;
  private static final long MAX_PAUSE_MS = 10_000;

  private final Set<Object> subjects = new HashSet<>();
  private int count;
  private Throwable latest;
  private long expiresAtMs;

  /**
   * Adds a failure that is current for {@code currentMs}. The failures of one subject count once,
   * so that the retries of a single bad item do not make its worker unhealthy.
   */
  synchronized void add(Object subject, Throwable error, long currentMs) {
    if (Clock.now() >= expiresAtMs + FORGET_MS) {
      clear();
    }
    if (subjects.size() < FAILING_SUBJECTS) {
      subjects.add(subject);
    }
    count = Math.min(count + 1, 30);
    latest = error;
    expiresAtMs = Clock.now() + currentMs;
  }

  /** Adds a failure that a retry will follow, and returns the pause before that retry. */
  synchronized long addBeforeRetry(Throwable error) {
    add(new Object(), error, RETRY_MS);
    long pauseMs = pauseAfter(count);
    expiresAtMs += pauseMs;
    return pauseMs;
  }

  /** Returns the pause after 1 to 30 consecutive failures. */
  static long pauseAfter(int failures) {
    return Math.min(FIRST_PAUSE_MS << (failures - 1), MAX_PAUSE_MS);
  }

  synchronized void clear() {
    subjects.clear();
    count = 0;
    latest = null;
  }

  /** Returns the latest error if the worker keeps failing. */
  synchronized Optional<Throwable> current() {
    boolean isFailing = subjects.size() >= FAILING_SUBJECTS && Clock.now() < expiresAtMs;
    return isFailing ? Optional.of(latest) : Optional.empty();
  }
}
