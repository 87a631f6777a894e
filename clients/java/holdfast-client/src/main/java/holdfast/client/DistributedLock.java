package holdfast.client;

import holdfast.client.WorkObserver.Ending;
import holdfast.client.WorkObserver.Kind;
import holdfast.client.WorkObserver.Outcome;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * A lock, a shared lock or a semaphore. Waiters are served in order. The lock is not reentrant,
 * except through {@link #asJdkLock}.
 *
 * <p>Instances are immutable and thread-safe. The methods that change a setting return a copy.
 */
public final class DistributedLock {
  /**
   * Work that runs under a lock and returns a result.
   *
   * @param <R> the result
   * @param <E> the checked exception that the work can throw
   */
  @FunctionalInterface
  public interface LockFunction<R, E extends Exception> {
    /** Does the work. */
    R apply(Held held) throws E, InterruptedException;
  }

  /**
   * Work that runs under a lock.
   *
   * @param <E> the checked exception that the work can throw
   */
  @FunctionalInterface
  public interface LockAction<E extends Exception> {
    /** Does the work. */
    void run(Held held) throws E, InterruptedException;
  }

  private enum Interrupts {
    FUNCTIONS,
    ALWAYS,
    NEVER
  }

  private final Core core;
  private final Fields params;
  private final long ttlMs;
  private final long waitMs;
  private final long holdMs;
  private final Interrupts interrupts;

  DistributedLock(Core core, Fields params) {
    this(core, params, core.settings.ttlMs(), Clock.NEVER, Clock.NEVER, Interrupts.FUNCTIONS);
  }

  private DistributedLock(
      Core core, Fields params, long ttlMs, long waitMs, long holdMs, Interrupts interrupts) {
    this.core = core;
    this.params = params;
    this.ttlMs = ttlMs;
    this.waitMs = waitMs;
    this.holdMs = holdMs;
    this.interrupts = interrupts;
  }

  /** Limits the wait of {@link #call}, {@link #run} and {@link #acquire}, which is unlimited. */
  public DistributedLock waitAtMost(Duration wait) {
    return new DistributedLock(
        core, params, ttlMs, Clock.millis("the wait", wait), holdMs, interrupts);
  }

  /** Sets the time after which the lock of a crashed holder passes on. */
  public DistributedLock ttl(Duration ttl) {
    return new DistributedLock(core, params, Clock.ttlMillis(ttl), waitMs, holdMs, interrupts);
  }

  /** Releases the lock after this time, and reports it as lost a margin earlier. */
  public DistributedLock holdAtMost(Duration limit) {
    return new DistributedLock(
        core, params, ttlMs, waitMs, Clock.millis("the limit", limit), interrupts);
  }

  /**
   * Sets whether a loss interrupts the thread that acquired the lock. By default, it interrupts
   * only the function of {@link #call} and {@link #run}. Closing the lock on that thread clears the
   * interrupt.
   */
  public DistributedLock interruptOnLoss(boolean enabled) {
    return new DistributedLock(
        core, params, ttlMs, waitMs, holdMs, enabled ? Interrupts.ALWAYS : Interrupts.NEVER);
  }

  /**
   * Acquires the lock, calls the function on this thread, and releases the lock. A loss interrupts
   * the function.
   *
   * @throws LockHeldException if the time of {@link #waitAtMost} has passed
   * @throws LockLostException if the lock was lost, even if the function succeeded
   */
  public <R, E extends Exception> R call(LockFunction<R, E> function)
      throws E, InterruptedException {
    Objects.requireNonNull(function);
    Grant grant = grant(waitMs, true);
    Ending ending = core.observers.begin(Kind.LOCK, grant.name(), grant);
    try {
      R result = grant.apply(function, interrupts != Interrupts.NEVER);
      ending.end(Outcome.SUCCESS, null);
      return result;
    } catch (Throwable e) {
      ending.end(e instanceof LockLostException ? Outcome.STOPPED : Outcome.FAILURE, e);
      throw e;
    }
  }

  /** Like {@link #call}, for work without a result. */
  public <E extends Exception> void run(LockAction<E> action) throws E, InterruptedException {
    Objects.requireNonNull(action);
    this.<Void, E>call(
        held -> {
          action.run(held);
          return null;
        });
  }

  /**
   * Like {@link #call}, for a function without checked exceptions. Use this method in Kotlin, which
   * cannot infer the exception type of {@code call} and {@link #run}.
   */
  public <R> R withLock(LockFunction<R, RuntimeException> function) throws InterruptedException {
    return call(function);
  }

  /**
   * Waits for the lock. The caller must close the result, and stop its work after a loss.
   *
   * @throws LockHeldException if the time of {@link #waitAtMost} has passed
   */
  public Held acquire() throws InterruptedException {
    return handle(waitMs, true);
  }

  /** Acquires the lock if it is free and has no waiters. An interrupt does not end the call. */
  public Optional<Held> tryAcquire() {
    return Threads.uninterruptibly(() -> tryAcquire(0, false));
  }

  /** Acquires the lock if it is granted within the given time. */
  public Optional<Held> tryAcquire(Duration wait) throws InterruptedException {
    return tryAcquire(wait.isNegative() ? 0 : Clock.millis("the wait", wait), true);
  }

  /** Returns a reentrant view. All views of one client and name count a thread's holds together. */
  public FencedLock asJdkLock() {
    return new ReentrantView(this, core, params);
  }

  Optional<Held> tryAcquire(long limitMs, boolean isInterruptible) throws InterruptedException {
    try {
      return Optional.of(handle(limitMs, isInterruptible));
    } catch (LockHeldException e) {
      return Optional.empty();
    }
  }

  Held handle(long limitMs, boolean isInterruptible) throws InterruptedException {
    Grant grant = grant(limitMs, isInterruptible);
    grant.state.acquirer = Thread.currentThread();
    core.observers.watch(Kind.LOCK, grant);
    if (interrupts == Interrupts.ALWAYS) {
      grant.state.attach();
    }
    return grant;
  }

  private Grant grant(long limitMs, boolean isInterruptible) throws InterruptedException {
    var acquisition =
        new Acquisition(core, "lock.acquire", params, ttlMs, limitMs, isInterruptible);
    var grant = new Grant(core, acquisition.run());
    if (holdMs < Clock.NEVER) {
      grant.holdAtMost(holdMs);
    }
    return grant;
  }

  @Override
  public String toString() {
    return params.text("name");
  }
}
