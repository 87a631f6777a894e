package holdfast.client;

import java.time.Duration;

/** The time in milliseconds, on a clock that never goes back and includes suspensions. */
final class Clock {
  /** A time that never comes. Adding a duration to it does not overflow. */
  static final long NEVER = Long.MAX_VALUE / 4;

  /** A smaller jump of the wall clock is an adjustment, and the margin covers a shorter sleep. */
  private static final long SUSPENSION_MS = 1000;

  private static final long ORIGIN_NANOS = System.nanoTime();
  private static long lastWallMs = System.currentTimeMillis();
  private static long lastAwakeMs;
  private static long sleptMs;

  private Clock() {}

  /** {@code nanoTime} stops while the machine is suspended, but the wall clock continues. */
  static synchronized long now() {
    long beforeMs = awakeMs();
    long wallMs = System.currentTimeMillis();
    long afterMs = awakeMs();
    // Reading the monotonic clock on both sides keeps a pause of this thread from counting twice.
    long jumpMs = (wallMs - lastWallMs) - (afterMs - lastAwakeMs);
    if (jumpMs >= SUSPENSION_MS) {
      sleptMs += jumpMs;
    }
    lastWallMs = wallMs;
    lastAwakeMs = beforeMs;
    return afterMs + sleptMs;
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
      throw new IllegalArgumentException("the TTL must be between 1 s and 24 h, but is " + ttl);
    }
    return ttl.toMillis();
  }
}
