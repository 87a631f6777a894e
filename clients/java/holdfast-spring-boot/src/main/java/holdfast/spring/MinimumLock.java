package holdfast.spring;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import holdfast.client.LockLostException;
import holdfast.client.Logging;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;

/**
 * Replaces the key of a {@link MinimumHold} while the state is full, because locks can still use
 * the reserve. The method's own lock cannot serve: its loss would interrupt the method's thread,
 * which by then runs other tasks.
 */
final class MinimumLock {
  private static final System.Logger LOG = Logging.logger();

  private final Held held;
  private final CountDownLatch ended = new CountDownLatch(1);

  private MinimumLock(Held held) {
    this.held = held;
  }

  static boolean isHeld(Holdfast client, String name) {
    try {
      return (Long) client.call("lock.inspect", Map.of("name", name)).get("holderCount") > 0;
    } catch (HoldfastException e) {
      // A role that covers only the method's lock and its key cannot acquire this lock either.
      if (e.code().equals("PERMISSION_DENIED")) {
        return false;
      }
      throw e;
    }
  }

  /** Holds the lock in the background until the time has passed, or the client closes. */
  static MinimumLock keep(Held held, Duration time) {
    LOG.log(
        WARNING,
        "the cluster's state is full, so lockAtLeastFor is kept by the lock "
            + held.name()
            + " and ends early if this process exits; run `holdfast why` to see what to delete");
    var lock = new MinimumLock(held);
    held.onLost(loss -> lock.ended.countDown());
    var thread = new Thread(() -> lock.releaseAfter(time), "holdfast-lock-at-least");
    thread.setDaemon(true);
    thread.start();
    return lock;
  }

  private void releaseAfter(Duration time) {
    try {
      ended.await(time.toMillis(), MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    release();
  }

  /** Returns only when the lock is free, even if another thread has begun to release it. */
  synchronized void release() {
    ended.countDown();
    try {
      held.close();
    } catch (LockLostException e) {
      // No work runs under this lock, and the client has logged the loss.
    }
  }
}
