package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The deadlines of one grant or claimed item, and the order to stop its work.
 *
 * <p>It takes no lock; see {@link Threads}. Each decision is one atomic change of the {@link
 * Status}. Everything that follows from a decision is safe to repeat, and {@link #watch} repeats it
 * on the timer, so nothing depends on the thread that has decided.
 */
final class HoldState {
  private static final long MIN_STOP_MS = 2000;
  private static final AtomicLong LAST_ID = new AtomicLong();

  /** The first order stays. Once the work is ending, the status is final. */
  private record Status(Loss order, boolean isLost, boolean isOverdue, boolean isEnding) {
    boolean isWatched() {
      return !isLost && !isEnding;
    }
  }

  /** A callback that runs once, even if several threads start it. */
  private static final class Listener {
    private final AtomicBoolean isCalled = new AtomicBoolean();
    private final Consumer<Loss> callback;
    private final boolean needsLoss;

    Listener(Consumer<Loss> callback, boolean needsLoss) {
      this.callback = callback;
      this.needsLoss = needsLoss;
    }

    void call(Loss loss) {
      if (isCalled.compareAndSet(false, true)) {
        callback.accept(loss);
      }
    }
  }

  /** Orders the holds, so that a set without locks can contain them. */
  final long id = LAST_ID.incrementAndGet();

  final Lease lease;
  final String name;
  final long token;
  final Limits limits;

  /** What keep-alives call this hold: a grant's key, or an item's token. */
  final Object reference;

  /** Opens when the hold has been released or settled. */
  final CountDownLatch finished = new CountDownLatch(1);

  /** Runs if the client closes before the work has stopped. */
  volatile Runnable onAbandon = () -> {};

  /** The thread that acquired a handle, or null if the client runs the work. */
  volatile Thread acquirer;

  /** The thread that requested a lock, or null if this is no lock. */
  volatile Thread requester;

  /** Whether the work is waiting for the cluster to accept or reject its result. */
  volatile boolean isSettling;

  /** Why the result does not reach a cluster that answers other requests, or null. */
  volatile HoldfastException blockedResult;

  private final Core core;
  private final AtomicReference<Status> status =
      new AtomicReference<>(new Status(null, false, false, false));
  private final Queue<Listener> listeners = new ConcurrentLinkedQueue<>();
  private final Queue<Timer.Alarm> tasks = new ConcurrentLinkedQueue<>();
  private volatile Timer.Alarm alarm;
  private volatile Interrupter interrupter;
  private volatile boolean isInterruptSent;
  private volatile boolean isStarted;
  private volatile boolean hasLooked;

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
    limits.granted(response, sentAtMs);
    lease.add(this);
  }

  /** Applies the response to {@code queue.extend}. */
  void extended(Fields response, long sentAtMs) {
    if (!status.get().isLost) {
      limits.extended(response, sentAtMs);
      watch();
    }
  }

  /** Sets a time limit that only this client enforces. */
  void limitTo(long durationMs) {
    limits.limitTo(durationMs);
    watch();
  }

  void renewed(long sentAtMs, List<Fields> notices) {
    limits.renewed(sentAtMs, notices);
    if (!notices.isEmpty()) {
      core.threads.at(nextLookMs(), this::watch);
    }
  }

  /**
   * Waits for a keep-alive if the response took so long that the lease is in doubt. Returns false
   * if {@code givesUp} says so first.
   */
  boolean awaitProof(BooleanSupplier givesUp) throws InterruptedException {
    if (lease.isFresh()) {
      return true;
    }
    CountDownLatch proof = lease.prove();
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
    isStarted = true;
    watch();
    Loss order = status.get().order;
    if (order == null) {
      listen(HoldState::log, false);
    }
    return order;
  }

  private static void log(Loss loss) {
    if (loss.reason() != Loss.Reason.CLOSED) {
      Threads.LOG.log(WARNING, loss.message());
    }
  }

  private long deadlineMs() {
    return Math.min(lease.expiresAtMs() - lease.marginMs, limits.first().deadlineMs());
  }

  private long nextLookMs() {
    return Math.min(deadlineMs(), Clock.now() + Timer.MAX_SLEEP_MS);
  }

  /** Returns the status after any deadline that has passed. */
  private Status checkDeadlines() {
    if (status.get().isWatched()) {
      // In this order, a pause of this thread cannot make a renewed lease look expired, and a
      // keep-alive cannot extend the lease without its limits.
      long now = Clock.now();
      long expiresAtMs = lease.expiresAtMs();
      Limits.Limit limit = limits.first();
      Loss ofLease = lease.lossOf(this);
      if (ofLease != null) {
        lose(ofLease);
      } else if (isStarted && now >= limit.deadlineMs() && limit.endMs() <= expiresAtMs) {
        lose(Loss.reported(name, limit.notice()), limit.isTimeLimit());
      } else if (isStarted && now >= Math.min(expiresAtMs - lease.marginMs, limit.deadlineMs())) {
        lease.unproven();
      }
    }
    return status.get();
  }

  /**
   * Any thread may call this. It cancels only an alarm that was set before it read the deadlines,
   * and only after it has set a new alarm or delivered the loss. If it fails for lack of memory or
   * threads, the previous alarm therefore calls it again.
   */
  private void watch() {
    Timer.Alarm previous = alarm;
    Status current = checkDeadlines();
    tell(current);
    if (isStarted && current.isWatched()) {
      alarm = core.threads.at(nextLookMs(), this::watch);
    }
    if (previous != null) {
      previous.cancel();
    }
  }

  /** The grant or claim has ended, or may end at any moment. */
  void lose(Loss loss) {
    lose(loss, false);
  }

  private void lose(Loss loss, boolean isOverdue) {
    if (decide(loss, true, isOverdue)) {
      // The timer delivers the loss, because the caller may be the renewer.
      core.threads.at(Clock.now(), this::watch);
    }
  }

  /**
   * Tells the work to stop. Unless the hold is also lost, it is kept until the work has stopped.
   */
  void stop(Loss loss) {
    decide(loss, false, false);
    tell(status.get());
  }

  /** Tells the work to stop at a time limit, which makes the attempt count as failed. */
  void stopAsOverdue(Loss loss) {
    decide(loss, false, true);
    tell(status.get());
  }

  /** Returns false if the work has ended, or if this is a second loss. */
  private boolean decide(Loss loss, boolean isLost, boolean isOverdue) {
    while (true) {
      Status old = status.get();
      if (old.isEnding || (isLost && old.isLost)) {
        return false;
      }
      Loss order = old.order == null ? loss : old.order;
      var next = new Status(order, old.isLost || isLost, old.isOverdue || isOverdue, false);
      if (status.compareAndSet(old, next)) {
        return true;
      }
    }
  }

  /** Makes an order to stop interrupt the current thread. */
  void attach() {
    interrupter = new Interrupter();
    tell(status.get());
  }

  /** Delivers the order to those who have not received it yet. */
  private void tell(Status current) {
    Loss order = current.order;
    if (order == null) {
      return;
    }
    if (current.isLost) {
      lease.holdLost();
    }
    if (interrupter != null && !isInterruptSent) {
      interrupter.interruptSoon(core.threads);
      isInterruptSent = true;
    }
    for (var all = listeners.iterator(); all.hasNext(); ) {
      Listener listener = all.next();
      if (current.isLost || !listener.needsLoss) {
        core.threads.run(() -> listener.call(order));
        all.remove();
      }
    }
  }

  /** Marks the end of the work. Returns the order to stop, if the work has received one. */
  Loss endWork() {
    Status last =
        status.updateAndGet(old -> new Status(old.order, old.isLost, old.isOverdue, true));
    if (interrupter != null) {
      interrupter.detach();
    }
    tasks.forEach(Timer.Alarm::cancel);
    watch();
    return last.order;
  }

  /** Runs a task that may block after a delay, unless the work has ended. */
  void later(long delayMs, Runnable task) {
    tasks.removeIf(Timer.Alarm::isOver);
    tasks.add(
        core.threads.runAfter(
            delayMs,
            () -> {
              if (!isEnding()) {
                task.run();
              }
            }));
    if (isEnding()) {
      tasks.forEach(Timer.Alarm::cancel);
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
    return checkDeadlines().order;
  }

  /** Like {@link #order}, on behalf of the work. A hold that was given up also counts as lost. */
  Loss look() {
    if (!hasLooked) {
      hasLooked = true;
    }
    Status current = checkDeadlines();
    if (current.order == null) {
      return current.isEnding ? Loss.reported(name, Fields.of("reason", "released")) : null;
    }
    // Work that has seen the loss must not be interrupted later, in the middle of its cleanup.
    if (interrupter != null) {
      interrupter.interrupt();
    }
    return current.order;
  }

  long remainingMs() {
    return look() == null ? Math.max(0, deadlineMs() - Clock.now()) : 0;
  }

  /** Calls the listener on a background thread when the work is told to stop. */
  void listen(Consumer<Loss> listener, boolean isForWork) {
    if (isForWork) {
      hasLooked = true;
    }
    listeners.add(new Listener(listener, false));
    tell(status.get());
  }

  /** Runs the action on a background thread when the hold is lost, even after an order. */
  void whenLost(Runnable action) {
    listeners.add(new Listener(loss -> action.run(), true));
    tell(status.get());
  }

  boolean isLost() {
    return checkDeadlines().isLost;
  }

  boolean isOverdue() {
    return status.get().isOverdue;
  }

  /**
   * Whether the time limit has been reached, even if the hold was lost earlier for another reason.
   */
  boolean isPastLimit() {
    return isOverdue() || limits.isOver();
  }

  boolean isEnding() {
    return status.get().isEnding;
  }

  /** Whether the work was interrupted or has looked at the hold, so that it may have quit early. */
  boolean mayHaveNoticed() {
    return hasLooked || (interrupter != null && status.get().order != null);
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
                  if (isSettling) {
                    whenStuck(report); // An outage is not the fault of the work.
                    return;
                  }
                  String message =
                      "the function for "
                          + name
                          + " is still running "
                          + stopMs()
                          + " ms after it was told to stop; make it respond to interrupts";
                  report.accept(HoldfastException.local("STUCK", message));
                }),
        false);
  }
}
