package holdfast.client;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;

/** The time in milliseconds, on a clock that never goes back and includes suspensions. */
final class Clock {
  /** A time that never comes. Adding a duration to it does not overflow. */
  static final long NEVER = Long.MAX_VALUE / 4;

  /** A smaller jump of the wall clock is an adjustment, and the margin covers a shorter sleep. */
  private static final long SUSPENSION_MS = 1000;

  private static final long ORIGIN_NANOS = System.nanoTime();

  record Reading(long wallMs, long awakeMs, long sleptMs) {}

  /**
   * Every thread reads this clock, so a lock would let a starved thread hold up the timer. Tests
   * change the reading to let time pass.
   */
  static final AtomicReference<Reading> LAST =
      new AtomicReference<>(new Reading(System.currentTimeMillis(), 0, 0));

  private Clock() {}

  /** {@code nanoTime} stops while the machine is suspended, but the wall clock continues. */
  static long now() {
    while (true) {
      Reading last = LAST.get();
      Reading next = next(last);
      // One write a millisecond is enough, so frequent callers cannot keep another one retrying.
      if (next.wallMs == last.wallMs || LAST.compareAndSet(last, next)) {
        return awakeMs() + next.sleptMs;
      }
    }
  }

  private static Reading next(Reading last) {
    long beforeMs = awakeMs();
    long wallMs = System.currentTimeMillis();
    // Reading the monotonic clock on both sides keeps a pause of this thread from counting twice.
    long jumpMs = (wallMs - last.wallMs) - (awakeMs() - last.awakeMs);
    return new Reading(wallMs, beforeMs, last.sleptMs + (jumpMs >= SUSPENSION_MS ? jumpMs : 0));
  }

  private static long awakeMs() {
    return (System.nanoTime() - ORIGIN_NANOS) / 1_000_000;
  }

  /** Returns the least time that passes here while {@code ms} pass in the cluster. */
  static long atLeast(long ms) {
    return (long) (ms * 0.99);
  }

  /** Converts a duration that must not be negative. A fraction of a millisecond is rounded up. */
  static long millis(String name, Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException(name + " must not be negative, but is " + duration);
    }
    boolean isEndless = duration.compareTo(Duration.ofMillis(NEVER)) >= 0;
    return isEndless ? NEVER : duration.plusNanos(999_999).toMillis();
  }

  static long ttlMillis(Duration ttl) {
    if (ttl.compareTo(Duration.ofSeconds(1)) < 0 || ttl.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException(
          "the TTL must be between 1 s and 24 h, but is " + ttl.toMillis() + " ms");
    }
    return ttl.toMillis();
  }
}
