package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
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
  private final List<Consumer<Loss>> listeners = new ArrayList<>();
  private final List<Future<?>> tasks = new ArrayList<>();
  private Future<?> timer;
  private volatile Interrupter interrupter;
  private Loss order;
  private Runnable onLost = () -> {};
  private boolean isStarted;
  private boolean isLost;
  private boolean isOverdue;
  private boolean isEnding;
  private boolean mayHaveNoticed;

  /** {@code response} granted the hold to a request that was first sent at {@code sentAtMs}. */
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
    this.limits = new Limits(lease.ttlMs, lease.marginMs);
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

  void renewed(long sentAtMs, List<Fields> notices, boolean listsAllLimits) {
    limits.renewed(sentAtMs, notices, listsAllLimits);
    if (!notices.isEmpty()) {
      watch();
    }
  }

  /**
   * Waits for a keep-alive if the response took so long that the deadlines are in doubt. Returns
   * false if {@code givesUp} says so first.
   */
  boolean awaitProof(BooleanSupplier givesUp) throws InterruptedException {
    CountDownLatch proof;
    synchronized (lease) {
      if (lease.isFresh() && !limits.isInDoubt()) {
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
    synchronized (lease) {
      if (!core.register(this)) {
        stop(Core.closing(name));
      }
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

  private void watch() {
    synchronized (lease) {
      if (timer != null) {
        timer.cancel(false);
      }
      checkDeadlines();
      if (isStarted && !isLost && !isEnding) {
        timer =
            core.threads.at(
                Math.min(deadlineMs(), Clock.now() + Renewer.MAX_SLEEP_MS), this::watch);
      }
    }
  }

  /** The grant or claim has ended, or may end at any moment. */
  void lose(Loss loss) {
    synchronized (lease) {
      if (!isLost && !isEnding) {
        isLost = true;
        lease.holdLost();
        stop(loss);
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
      interrupt();
      listeners.forEach(listener -> core.threads.run(() -> listener.accept(loss)));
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
      if (order != null) {
        interrupt();
      }
    }
  }

  private void interrupt() {
    if (interrupter != null) {
      mayHaveNoticed = true;
      core.threads.run(interrupter::interrupt);
    }
  }

  /** Marks the end of the work. Returns the order to stop, if the work has received one. */
  Loss endWork() {
    synchronized (lease) {
      isEnding = true;
      tasks.forEach(task -> task.cancel(false));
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
        tasks.removeIf(Future::isDone);
        tasks.add(core.threads.at(Clock.now() + delayMs, () -> core.threads.run(task)));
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
      Loss loss = order;
      if (loss == null) {
        listeners.add(listener);
      } else {
        core.threads.run(() -> listener.accept(loss));
      }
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
