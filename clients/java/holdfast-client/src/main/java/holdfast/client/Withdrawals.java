package holdfast.client;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;

/**
 * On a slow cluster, an abandoned lock request holds back one new request until it is withdrawn. A
 * program that retries after each timeout would otherwise add ever more requests, and keep the
 * cluster overloaded.
 */
final class Withdrawals {
  /** A healthy cluster needs far less time for a withdrawal. */
  private static final long SLOW_MS = 1000;

  static final class Withdrawal {
    private final long sinceMs = Clock.now();
    private CountDownLatch follower;
    private boolean hasEnded;

    private boolean isOverdue() {
      return Clock.now() - sinceMs >= SLOW_MS;
    }
  }

  private final Set<Withdrawal> unfollowed = new LinkedHashSet<>();

  /**
   * True from a slow withdrawal until a quick one. If only overdue withdrawals counted, a fleet
   * would settle at a latency just above its callers' timeouts.
   */
  private boolean isSlow;

  synchronized Withdrawal begin() {
    var withdrawal = new Withdrawal();
    unfollowed.add(withdrawal);
    return withdrawal;
  }

  synchronized void end(Withdrawal withdrawal) {
    withdrawal.hasEnded = true;
    isSlow = withdrawal.isOverdue();
    if (!unfollowed.remove(withdrawal)) {
      withdrawal.follower.countDown();
    }
  }

  /** Returns the withdrawal whose end will open the latch, or null if the request need not wait. */
  synchronized Withdrawal follow(CountDownLatch admitted) {
    Withdrawal first = unfollowed.isEmpty() ? null : unfollowed.iterator().next();
    if (first == null || !(isSlow || first.isOverdue())) {
      return null;
    }
    isSlow = true;
    unfollowed.remove(first);
    first.follower = admitted;
    return first;
  }

  synchronized void unfollow(Withdrawal withdrawal) {
    if (!withdrawal.hasEnded) {
      unfollowed.add(withdrawal);
    }
  }
}
