package holdfast.client;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Interrupts the thread of one hold, at most once, and never after {@link #detach} has returned.
 * The sender waits for no other thread of the client or the application. However, an interrupt
 * blocks while its target is in the I/O of a {@code FileChannel}, so the timer must use {@link
 * #interruptSoon}.
 */
final class Interrupter {
  private static final int ATTACHED = 0;
  private static final int SENT = 1;
  private static final int DETACHED = 2;

  /** The instances that are attached to each thread. */
  private static final ThreadLocal<Queue<Interrupter>> OF_THREAD =
      ThreadLocal.withInitial(ConcurrentLinkedQueue::new);

  private final Thread thread = Thread.currentThread();
  private final Queue<Interrupter> ofThread = OF_THREAD.get();
  private final AtomicInteger phase = new AtomicInteger(ATTACHED);

  /** Unlike a latch, a future wakes each of its waiters directly. */
  private final CompletableFuture<Void> delivered = new CompletableFuture<>();

  /** Attaches the current thread. */
  Interrupter() {
    ofThread.add(this);
  }

  void interruptSoon(Threads threads) {
    if (phase.get() == ATTACHED) {
      threads.runUrgently(this::send);
    }
  }

  /** Returns when the interrupt has been delivered, by this thread or by another. */
  void interrupt() {
    send();
    awaitDelivery();
  }

  private void send() {
    if (phase.compareAndSet(ATTACHED, SENT)) {
      try {
        thread.interrupt();
      } finally {
        delivered.complete(null);
      }
    }
  }

  private void awaitDelivery() {
    if (phase.get() == SENT) {
      delivered.join();
    }
  }

  /** Withdraws the interrupt, so that the thread's later work does not inherit it. */
  void detach() {
    phase.compareAndSet(ATTACHED, DETACHED);
    awaitDelivery();
    if (ofThread.remove(this) && phase.get() == SENT && thread == Thread.currentThread()) {
      Thread.interrupted();
      // An enclosing hold may have been lost as well, and one exception consumes both interrupts.
      if (ofThread.stream().anyMatch(other -> other.phase.get() == SENT)) {
        thread.interrupt();
      }
    }
  }
}
