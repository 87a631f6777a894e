package holdfast.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;

/**
 * Interrupts the thread of one hold. An interrupt blocks while its target is in the I/O of a {@code
 * FileChannel}, so holders of a lease's monitor must use {@link #interruptSoon}.
 */
final class Interrupter {
  /** The instances whose interrupt is still meant for their thread. */
  private static final Set<Interrupter> SENT = ConcurrentHashMap.newKeySet();

  private final Thread thread = Thread.currentThread();
  private boolean isSent;
  private boolean isDetached;

  /** Interrupts from a thread that may block, unless the JVM cannot start another thread. */
  void interruptSoon(Threads threads) {
    try {
      threads.run(this::interruptDespiteErrors);
    } catch (OutOfMemoryError e) {
      interrupt();
    }
  }

  private void interruptDespiteErrors() {
    while (true) {
      try {
        interrupt();
        return;
      } catch (OutOfMemoryError e) {
        LockSupport.parkNanos(50_000_000);
      }
    }
  }

  /** Interrupts the thread that created this instance, at most once. */
  synchronized void interrupt() {
    if (!isDetached && !isSent) {
      SENT.add(this);
      isSent = true;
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
