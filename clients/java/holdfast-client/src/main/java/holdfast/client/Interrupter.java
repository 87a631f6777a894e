package holdfast.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Interrupts the thread of one hold. An interrupt blocks while its target is in the I/O of a {@code
 * FileChannel}, so the timer, the renewer and holders of a lease's monitor must not call this
 * class.
 */
final class Interrupter {
  /** The instances whose interrupt is still meant for their thread. */
  private static final Set<Interrupter> SENT = ConcurrentHashMap.newKeySet();

  private final Thread thread = Thread.currentThread();
  private boolean isDetached;

  /** Interrupts the thread that created this instance, at most once. */
  synchronized void interrupt() {
    if (!isDetached && SENT.add(this)) {
      thread.interrupt();
    }
  }

  /** Withdraws the interrupt, so that the thread's later work does not inherit it. */
  synchronized void detach() {
    isDetached = true;
    if (SENT.remove(this) && thread == Thread.currentThread()) {
      Thread.interrupted();
      // An enclosing hold may have been lost as well, and one exception consumes both interrupts.
      if (SENT.stream().anyMatch(other -> other.thread == thread)) {
        thread.interrupt();
      }
    }
  }
}
