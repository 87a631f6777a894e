package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The deadlines of one grant or claimed item, and the order to stop its work. The lease's monitor
 * guards all state, so no method here may block or call user code.
 */
final class HoldState {
  private static final long MIN_STOP_MS = 2000;

  final Lease lease;
  final String name;
  final long token;

  /** What keep-alives call this hold: a grant's key, or an item's token. */
  final Object reference;

  /** Opens when the hold has been released or settled. */
  final CountDownLatch finished = new CountDownLatch(1);

  /** Runs if the client closes before the work has stopped. */
  volatile Runnable onAbandon = () -> {};

  /** The thread that acquired a handle, or null if the client runs the work. */
  volatile Thread acquirer;

  private final Core core;
  private final Limits limits;
  private final Deque<Consumer<Loss>> listeners = new ArrayDeque<>();
  private final List<Timer.Alarm> tasks = new ArrayList<>();
  private Timer.Alarm timer;
  private volatile Interrupter interrupter;
  private Loss order;
  private Runnable onLost = () -> {};
  private boolean isInterruptSent;
  private boolean isStarted;
  private boolean isLost;
  private boolean isOverdue;
  private boolean isEnding;
  private boolean mayHaveNoticed;

  /** {@code response} granted the hold to an attempt that was sent at {@code sentAtMs}. */
  HoldState(
      Core core,
      Lease lease,
      String name,
      Object reference,
      long token,
      Fields response,
      long sentAtMs) {
    this.core = core;
    this.lease = lease;
    this.name = name;
    this.reference = reference;
    this.token = token;
    this.limits = new Limits(lease.marginMs);
    synchronized (lease) {
      limits.granted(response, sentAtMs);
      lease.add(this);
      lease.applyLastNotices(this);
    }
  }

  /** Applies the response to {@code queue.extend}. */
  void extended(Fields response, long sentAtMs) {
    synchronized (lease) {
      if (!isLost) {
        limits.extended(response, sentAtMs);
        watch();
      }
    }
  }

  /** Adds a time limit that only this client enforces, and returns that limit's margin. */
  long limitTo(long durationMs) {
    synchronized (lease) {
      long marginMs = limits.limitTo(durationMs).marginMs();
      watch();
      return marginMs;
    }
  }

  void renewed(long sentAtMs, List<Fields> notices) {
    limits.renewed(sentAtMs, notices);
    if (!notices.isEmpty()) {
      watch();
    }
  }

  /**
   * Waits for a keep-alive if the response took so long that the lease is in doubt. Returns false
   * if {@code givesUp} says so first.
   */
  boolean awaitProof(BooleanSupplier givesUp) throws InterruptedException {
    CountDownLatch proof;
    synchronized (lease) {
      if (lease.isFresh()) {
        return true;
      }
      proof = lease.prove();
    }
    while (!proof.await(100, MILLISECONDS)) {
      if (givesUp.getAsBoolean()) {
        return false;
      }
    }
    return true;
  }

  /** Starts to watch the deadlines. Returns the loss if the work must not begin, or else null. */
  Loss start() {
    if (!core.register(this)) {
      stop(Core.closing(name));
    }
    synchronized (lease) {
      isStarted = true;
      watch();
      return order;
    }
  }

  private long deadlineMs() {
    return Math.min(lease.expiresAtMs() - lease.marginMs, limits.first().deadlineMs());
  }

  private void checkDeadlines() {
    if (!isStarted || isLost || isEnding) {
      return;
    }
    long now = Clock.now();
    Limits.Limit limit = limits.first();
    if (now >= limit.deadlineMs() && limit.endMs() <= lease.expiresAtMs()) {
      isOverdue |= limit.isTimeLimit();
      lose(Loss.reported(name, limit.notice()));
    } else if (now >= deadlineMs()) {
      lease.unproven();
    }
  }

  /** If this fails for lack of memory or threads, the previous alarm calls it again. */
  private void watch() {
    synchronized (lease) {
      checkDeadlines();
      tell();
      Timer.Alarm previous = timer;
      if (isStarted && !isLost && !isEnding) {
        timer =
            core.threads.at(Math.min(deadlineMs(), Clock.now() + Timer.MAX_SLEEP_MS), this::watch);
      }
      if (previous != null) {
        previous.cancel();
      }
    }
  }

  /** The grant or claim has ended, or may end at any moment. */
  void lose(Loss loss) {
    synchronized (lease) {
      if (!isLost && !isEnding) {
        isLost = true;
        stop(loss);
        lease.holdLost();
        onLost.run();
      }
    }
  }

  /**
   * Tells the work to stop. Unless the hold is also lost, it is kept until the work has stopped.
   */
  void stop(Loss loss) {
    synchronized (lease) {
      if (order != null || isEnding) {
        return;
      }
      order = loss;
      tell();
      if (isStarted && loss.reason() != Loss.Reason.CLOSED) {
        core.threads.warn(loss.message());
      }
    }
  }

  /** Tells the work to stop at a time limit, which makes the attempt count as failed. */
  void stopAsOverdue(Loss loss) {
    synchronized (lease) {
      isOverdue |= !isEnding;
      stop(loss);
    }
  }

  /** Makes an order to stop interrupt the current thread. */
  void attach() {
    synchronized (lease) {
      interrupter = new Interrupter();
      tell();
    }
  }

  /** Delivers the order to those who have not received it yet. */
  private void tell() {
    Loss loss = order;
    if (loss == null) {
      return;
    }
    if (interrupter != null && !isInterruptSent) {
      mayHaveNoticed = true;
      interrupter.interruptSoon(core.threads);
      isInterruptSent = true;
    }
    while (!listeners.isEmpty()) {
      Consumer<Loss> listener = listeners.peek();
      core.threads.run(() -> listener.accept(loss));
      listeners.remove();
    }
  }

  /** Marks the end of the work. Returns the order to stop, if the work has received one. */
  Loss endWork() {
    synchronized (lease) {
      isEnding = true;
      tasks.forEach(Timer.Alarm::cancel);
      watch();
    }
    if (interrupter != null) {
      interrupter.detach();
    }
    return order();
  }

  /** Runs a task that may block after a delay, unless the work has ended. */
  void later(long delayMs, Runnable task) {
    synchronized (lease) {
      if (!isEnding) {
        tasks.removeIf(Timer.Alarm::isOver);
        tasks.add(core.threads.runAfter(delayMs, task));
      }
    }
  }

  /** The hold has been released or settled, or the client has given up trying. */
  void finish() {
    lease.remove(this);
    core.unregister(this);
    finished.countDown();
  }

  /** Returns the order to stop, or null. */
  Loss order() {
    synchronized (lease) {
      checkDeadlines();
      return order;
    }
  }

  /** Like {@link #order}, on behalf of the work. A hold that was given up also counts as lost. */
  Loss look() {
    Loss loss;
    synchronized (lease) {
      mayHaveNoticed = true;
      loss = order();
      if (loss == null) {
        return isEnding ? Loss.reported(name, Fields.of("reason", "released")) : null;
      }
    }
    // Work that has seen the loss must not be interrupted later, in the middle of its cleanup.
    if (interrupter != null) {
      interrupter.interrupt();
    }
    return loss;
  }

  long remainingMs() {
    if (look() != null) {
      return 0;
    }
    synchronized (lease) {
      return Math.max(0, deadlineMs() - Clock.now());
    }
  }

  /** Calls the listener on a background thread when the work is told to stop. */
  void listen(Consumer<Loss> listener, boolean isForWork) {
    synchronized (lease) {
      mayHaveNoticed |= isForWork;
      listeners.add(listener);
      tell();
    }
  }

  /** Runs the action under the lease's monitor when the hold is lost, even after an order. */
  void whenLost(Runnable action) {
    synchronized (lease) {
      onLost = action;
    }
  }

  boolean isLost() {
    synchronized (lease) {
      checkDeadlines();
      return isLost;
    }
  }

  boolean isOverdue() {
    synchronized (lease) {
      return isOverdue;
    }
  }

  /**
   * Whether the time limit has been reached, even if the hold was lost earlier for another reason.
   */
  boolean isPastLimit() {
    synchronized (lease) {
      return isOverdue || limits.isOver();
    }
  }

  boolean isEnding() {
    synchronized (lease) {
      return isEnding;
    }
  }

  /** Whether the work was interrupted or has looked at the hold, so that it may have quit early. */
  boolean mayHaveNoticed() {
    synchronized (lease) {
      return mayHaveNoticed;
    }
  }

  /** How long the work may take to stop before it counts as stuck. */
  long stopMs() {
    return Math.max(lease.marginMs, MIN_STOP_MS);
  }

  /** Reports the work once if it is still running a stop time after the order. */
  void whenStuck(Consumer<HoldfastException> report) {
    listen(
        loss ->
            later(
                stopMs(),
                () -> {
                  if (!isEnding()) {
                    String message =
                        "the function for "
                            + name
                            + " is still running "
                            + stopMs()
                            + " ms after it was told to stop; make it respond to interrupts";
                    report.accept(HoldfastException.local("STUCK", message));
                  }
                }),
        false);
  }
}
