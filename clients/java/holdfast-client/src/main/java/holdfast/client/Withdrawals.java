package holdfast.client;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;

/**
 * While an abandoned lock request is being withdrawn, it holds back one new request, as if its
 * caller were still waiting. A program that retries after each timeout would otherwise add ever
 * more requests, and keep a cluster overloaded.
 */
final class Withdrawals {
  /** The latches of the new requests, oldest first. */
  private final Set<CountDownLatch> heldBack = new LinkedHashSet<>();

  private int count;

  synchronized void begin() {
    count++;
  }

  synchronized void end() {
    count--;
    admitSurplus();
  }

  /** Opens the latch as soon as its request may be sent. */
  synchronized void enter(CountDownLatch admitted) {
    heldBack.add(admitted);
    admitSurplus();
  }

  synchronized void leave(CountDownLatch admitted) {
    heldBack.remove(admitted);
  }

  private void admitSurplus() {
    for (var oldest = heldBack.iterator(); heldBack.size() > count; oldest.remove()) {
      oldest.next().countDown();
    }
  }
}
