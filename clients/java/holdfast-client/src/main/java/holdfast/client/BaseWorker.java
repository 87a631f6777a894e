package holdfast.client;

import static java.lang.System.Logger.Level.ERROR;
import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.client.WorkObserver.Ending;
import holdfast.client.WorkObserver.Kind;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The life cycle that all workers share: claim, run handlers, drain, and stop. */
abstract class BaseWorker implements Worker {
  private static final int MAX_CAUSES = 20;
  private static final long WARNING_INTERVAL_MS = 60_000;

  /** How long a failed item or run counts against the worker's health. */
  static final long FAILED_WORK_MS = 60_000;

  final Core core;
  final String name;
  final long ttlMs;

  /** Opens when the worker has made its last claim, and given back what it will not start. */
  final CountDownLatch claimsEnded = new CountDownLatch(1);

  /** The holds whose handlers are running, or whose results are being recorded. */
  final Set<HoldState> running = ConcurrentHashMap.newKeySet();

  /** The running holds whose handlers have ignored the order to stop. */
  final Set<HoldState> stuck = ConcurrentHashMap.newKeySet();

  final FailureSeries failedClaims = new FailureSeries();
  final FailureSeries failedWork = new FailureSeries();

  /** The builder sets these two fields before the worker starts. */
  boolean continuesOnError;

  boolean isManaged;

  /** The end of the pause after an error. */
  volatile long resumesAtMs;

  private final Kind kind;
  private final String subject;
  private final int concurrency;
  private final long drainMs;
  private final boolean interrupts;
  private final Consumer<Throwable> onError;
  private final ExecutorService handlers;
  private final Set<Thread> ownThreads = ConcurrentHashMap.newKeySet();
  private final CountDownLatch stopping = new CountDownLatch(1);
  private final CountDownLatch done = new CountDownLatch(1);
  private final Semaphore changes = new Semaphore(0);
  private volatile long drainsUntilMs = Clock.NEVER;
  private volatile RuntimeException failure;
  private volatile HoldfastException stuckError;
  private volatile boolean isAwaited;
  private Runnable cancelClaim = () -> {};
  private long warnsAtMs;
  private String reportedError;

  BaseWorker(Core core, Kind kind, String subject, WorkerBuilder settings) {
    this.core = core;
    this.kind = kind;
    this.subject = subject;
    this.name =
        switch (kind) {
          case ITEM -> "queue " + subject;
          case RUN -> "job " + subject;
          default -> "election " + subject;
        };
    this.ttlMs = settings.ttlMs;
    this.concurrency = settings.concurrency;
    this.drainMs = settings.drainMs;
    this.interrupts = settings.interrupts;
    this.onError = settings.onError;
    this.handlers = Executors.newCachedThreadPool(settings.threadFactory);
  }

  /** Claims once and starts the handlers, or waits until that is possible. */
  abstract void step() throws InterruptedException;

  /** Waits for a change among the running handlers. It may fail if they are stuck. */
  void awaitHandlers() throws InterruptedException {
    awaitChange(Clock.NEVER);
  }

  /** Lets the cluster take back whatever the worker has claimed without starting a handler. */
  void retireLease() {}

  void start() {
    core.register(this);
    core.workerList.add(this);
    Threads.named("worker", false).newThread(this::run).start();
  }

  private void run() {
    ownThreads.add(Thread.currentThread());
    try {
      guarded(this::claimUntilStopped);
      retireLease();
      claimsEnded.countDown();
      guarded(
          () -> {
            while (!running.isEmpty() && !core.transport.isClosed() && !hasGivenUp()) {
              awaitHandlers();
            }
            return null;
          });
      // Daemon threads revoke the lease or withdraw the campaign, and the JVM may exit next.
      core.awaitCleanups(Clock.now() + Core.CLEANUP_MS);
    } finally {
      handlers.shutdown();
      core.unregister(this);
      if (!hasFailed()) {
        core.workerList.remove(this);
      }
      claimsEnded.countDown();
      done.countDown();
    }
  }

  private boolean hasGivenUp() {
    return failure instanceof HoldfastException e && e.is("STUCK");
  }

  private void guarded(Threads.Interruptible<Void> work) {
    try {
      Threads.uninterruptibly(work);
    } catch (RuntimeException e) {
      fail(e);
    } catch (Error e) {
      fail(new CompletionException(e));
    }
  }

  private Void claimUntilStopped() throws InterruptedException {
    while (!isStopping()) {
      try {
        if (Clock.now() < resumesAtMs) {
          pause(resumesAtMs - Clock.now());
        } else {
          step();
        }
      } catch (HoldfastException e) {
        if (!e.is("CLOSED") && !isStopping()) {
          retryOrThrow(e);
        }
      } catch (RuntimeException | Error e) {
        if (!continuesOnError) {
          throw e;
        }
        retireLease();
        continueAfter(e);
      }
    }
    return null;
  }

  private void retryOrThrow(HoldfastException e) {
    if (continuesOnError && !isWorthRetrying(e)) {
      continueAfter(e);
      return;
    }
    // Without a caller to fail, the application would silently continue without its worker.
    boolean waitsForAccess = e.is("PERMISSION_DENIED", "NOT_AUTHENTICATED") && !isAwaited;
    if (!isWorthRetrying(e) && !waitsForAccess) {
      throw e;
    }
    if (!e.isTemporary()) {
      failedClaims.add(new Object(), e, 5000);
    }
    if (waitsForAccess && isTimeToWarn()) {
      report("the worker for " + name + " is retrying until it has access", e);
    }
    warnRarely("the worker for " + name + " is retrying: " + e.getMessage());
    resumesAtMs = Clock.now() + 1000;
  }

  /** Reports a repeated error only once a minute. */
  private void continueAfter(Throwable error) {
    resumesAtMs = Clock.now() + failedClaims.addBeforeRetry(error);
    if (isTimeToWarn() || !error.toString().equals(reportedError)) {
      reportedError = error.toString();
      report("the worker for " + name + " has failed, and continues after a pause", error);
    }
  }

  static boolean isWorthRetrying(HoldfastException e) {
    return e.isTemporary()
        || e.outcome() == HoldfastException.Outcome.UNKNOWN
        || e.is("STATE_FULL", "LEASE_FULL", "NOT_HELD");
  }

  static Stream<Throwable> causes(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSES);
  }

  void warnRarely(String message) {
    if (isTimeToWarn()) {
      Threads.LOG.log(WARNING, message);
    }
  }

  private boolean isTimeToWarn() {
    boolean isTime = Clock.now() >= warnsAtMs;
    warnsAtMs = isTime ? Clock.now() + WARNING_INTERVAL_MS : warnsAtMs;
    return isTime;
  }

  /** Stops the worker, and makes {@link #await} throw the error. */
  void fail(RuntimeException error) {
    failure = error;
    stop();
    report("the worker for " + name + " has stopped", error);
  }

  boolean hasFailed() {
    return failure != null;
  }

  WorkerStatus status() {
    if (hasFailed()) {
      return new WorkerStatus(name, WorkerStatus.State.STOPPED, Optional.of(failure));
    }
    Optional<Throwable> error =
        stuck.size() >= concurrency
            ? Optional.of(stuckError)
            : blockedResult().or(failedClaims::current).or(this::failingWork);
    return new WorkerStatus(
        name, error.isPresent() ? WorkerStatus.State.FAILING : WorkerStatus.State.RUNNING, error);
  }

  private Optional<Throwable> blockedResult() {
    return running.stream()
        .<Throwable>map(state -> state.blockedResult)
        .filter(Objects::nonNull)
        .findAny();
  }

  /** Returns the latest error if the handler keeps failing. */
  Optional<Throwable> failingWork() {
    return failedWork.current();
  }

  void report(String message, Throwable error) {
    Threads.LOG.log(error == failure ? ERROR : WARNING, message, error);
    try {
      onError.accept(error);
    } catch (RuntimeException | Error e) {
      Threads.LOG.log(ERROR, "the error listener of " + name + " has failed", e);
    }
  }

  /** What a handler did. The order and the failure are null if there was none. */
  record Result(Loss order, Throwable failure, long tookMs) {}

  /**
   * Runs the handler on another thread, and then {@code settle} on that thread. {@code settle} ends
   * the observation.
   */
  <T extends Hold> void spawn(
      HoldState state, T hold, Handler<T> handler, BiConsumer<Result, Ending> settle) {
    running.add(state);
    if (isDrainOver()) {
      state.stop(Core.closing(state.name));
    }
    state.whenStuck(
        error -> {
          stuckError = error;
          stuck.add(state);
          stuck.retainAll(running);
          changed();
          report("a handler is stuck", error);
        });
    try {
      handlers.execute(
          () -> {
            ownThreads.add(Thread.currentThread());
            try {
              Ending ending = core.observers.begin(kind, subject, hold);
              settle.accept(handle(state, hold, handler), ending);
            } finally {
              ownThreads.remove(Thread.currentThread());
              finished(state);
            }
          });
    } catch (RuntimeException | Error e) {
      var error = new CompletionException("the handler's thread could not be started", e);
      if (continuesOnError) {
        resumesAtMs = Clock.now() + failedWork.addBeforeRetry(error);
        report("the worker for " + name + " has failed, and continues after a pause", error);
      } else {
        fail(error);
      }
      state.endWork();
      settle.accept(new Result(Core.closing(state.name), null, 0), (outcome, cause) -> {});
      finished(state);
    }
  }

  private <T extends Hold> Result handle(HoldState state, T hold, Handler<T> handler) {
    long beganMs = Clock.now();
    Throwable thrown = null;
    if (interrupts) {
      state.attach();
    }
    try {
      handler.handle(hold);
    } catch (Throwable e) {
      thrown = e;
    }
    Loss order = state.endWork();
    Thread.interrupted(); // A handler that restores its interrupt must not disturb the log.
    return new Result(order, thrown, Clock.now() - beganMs);
  }

  private void finished(HoldState state) {
    state.finish();
    running.remove(state);
    stuck.remove(state);
    changed();
  }

  void changed() {
    changes.release();
  }

  /** Waits at most until {@code untilMs}, and returns at least once a second. */
  void awaitChange(long untilMs) throws InterruptedException {
    if (changes.tryAcquire(Math.min(untilMs - Clock.now(), 1000), MILLISECONDS)) {
      changes.drainPermits();
    }
  }

  void pause(long ms) throws InterruptedException {
    stopping.await(ms, MILLISECONDS);
  }

  boolean stopsWithin(long ms) {
    return Threads.await(stopping, Clock.now() + ms);
  }

  boolean isStopping() {
    return stopping.getCount() == 0;
  }

  boolean isDrainOver() {
    return Clock.now() >= drainsUntilMs;
  }

  /** Sets the action that ends the worker's current wait at the cluster. */
  synchronized void setCancellation(Runnable cancel) {
    cancelClaim = cancel;
    if (isStopping()) {
      cancel.run();
    }
  }

  synchronized void cancelClaim() {
    cancelClaim.run();
  }

  @Override
  public void stop() {
    stop(Duration.ofMillis(drainMs));
  }

  @Override
  public void stop(Duration drain) {
    long leftMs = Clock.millis("the drain time", drain);
    synchronized (this) {
      drainsUntilMs = Math.min(drainsUntilMs, Clock.now() + leftMs);
      stopping.countDown();
      cancelClaim();
    }
    changed();
    if (leftMs == 0) {
      stopHandlers();
    } else if (leftMs < Clock.NEVER) {
      core.threads.runAfter(leftMs, this::stopHandlers);
    }
  }

  private void stopHandlers() {
    running.forEach(state -> state.stop(Core.closing(state.name)));
  }

  @Override
  public boolean isRunning() {
    return done.getCount() > 0;
  }

  @Override
  public void await() throws InterruptedException {
    isAwaited = true;
    done.await();
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public void close() {
    closeAfter(Duration.ofMillis(drainMs));
  }

  @Override
  public void closeAfter(Duration drain) {
    stop(drain);
    awaitStop();
    core.workerList.remove(this);
  }

  /** Waits for a stopping worker, unless the caller is its handler or error listener. */
  void awaitStop() {
    long stopMs = Math.max(core.settings.marginFor(ttlMs), 2000);
    while (!ownThreads.contains(Thread.currentThread())
        && isRunning()
        && Clock.now() < drainsUntilMs + stopMs) {
      Threads.await(done, Math.min(drainsUntilMs + stopMs, Clock.now() + 1000));
    }
  }
}
