package holdfast.spring;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.LockLostException;
import holdfast.client.Logging;
import java.time.Duration;
import java.util.Deque;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/**
 * Locks for ShedLock. The client renews a lock while its method runs, so a crash frees the lock
 * within the client's TTL. The method is interrupted a margin before the lock can pass on, which
 * includes the release at {@code lockAtMostFor}.
 */
public final class HoldfastLockProvider extends Drainable implements ExtensibleLockProvider {
  private static final System.Logger LOG = Logging.logger();

  /** How long a shutdown waits for a method after the drain time. */
  private static final long STOP_MS = 3000;

  /** The locks of each thread, with the innermost last. */
  private static final ThreadLocal<Deque<Held>> HELD =
      ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

  private final Holdfast client;
  private final String prefix;
  private final boolean interrupts;
  private final Set<Execution> running = ConcurrentHashMap.newKeySet();

  /** Creates a provider whose locks have the same names as in ShedLock. */
  public HoldfastLockProvider(Holdfast client) {
    this(client, "");
  }

  /** Creates a provider whose lock names start with a prefix, such as {@code "billing/"}. */
  public HoldfastLockProvider(Holdfast client, String prefix) {
    this(client, prefix, true);
  }

  private HoldfastLockProvider(Holdfast client, String prefix, boolean interrupts) {
    this.client = Objects.requireNonNull(client);
    this.prefix = Objects.requireNonNull(prefix);
    this.interrupts = interrupts;
  }

  /** Returns a copy. With false, methods are never interrupted, and must watch {@link #held}. */
  public HoldfastLockProvider interruptOnLoss(boolean enabled) {
    return new HoldfastLockProvider(client, prefix, enabled);
  }

  /**
   * Returns the lock of the method that is running on this thread, for its fencing token and its
   * loss. Do not close the lock.
   *
   * @throws IllegalStateException if this thread holds no lock from a provider
   */
  public static Held held() {
    Held held = HELD.get().peekLast();
    if (held == null) {
      throw new IllegalStateException(
          "this thread holds no ShedLock lock; call held() from a @SchedulerLock method");
    }
    return held;
  }

  /**
   * Acquires the lock if it is free, and the {@code lockAtLeastFor} of the last run has passed.
   *
   * @throws holdfast.client.HoldfastException if the cluster is unavailable or rejects the request
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration configuration) {
    return client
        .lock(prefix + configuration.getName())
        .interruptOnLoss(interrupts)
        .tryAcquire()
        .flatMap(held -> new Execution(held).start(configuration));
  }

  @Override
  void drain(Duration time) {
    try {
      awaitMethods(time.toMillis());
      running.forEach(Execution::interrupt);
      awaitMethods(STOP_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitMethods(long limitMs) throws InterruptedException {
    long startNanos = System.nanoTime();
    for (Execution execution : running) {
      execution.finished.await(
          limitMs - (System.nanoTime() - startNanos) / 1_000_000, MILLISECONDS);
    }
  }

  /** One call of a method, from the grant until ShedLock unlocks. */
  private final class Execution {
    private final Held held;
    private final MinimumHold minimum;
    private final Thread thread = Thread.currentThread();
    private final Deque<Held> heldByThread = HELD.get();
    private final CountDownLatch finished = new CountDownLatch(1);
    private boolean isFinishing;
    private boolean wasInterrupted;

    Execution(Held held) {
      this.held = held;
      this.minimum = new MinimumHold(client, held);
    }

    Optional<SimpleLock> start(LockConfiguration configuration) {
      boolean isStarted = false;
      running.add(this);
      try {
        if (!minimum.tryStart(configuration.getLockAtLeastFor())) {
          return Optional.empty();
        }
        held.checkHeld();
        held.holdAtMost(configuration.getLockAtMostFor());
        heldByThread.addLast(held);
        isStarted = true;
        return Optional.of(new Handle(this));
      } finally {
        if (!isStarted) {
          finish();
        }
      }
    }

    boolean extend(Duration lockAtMostFor, Duration lockAtLeastFor) {
      try {
        held.checkHeld();
        held.holdAtMost(lockAtMostFor);
        minimum.restart(lockAtLeastFor);
        return true;
      } catch (LockLostException e) {
        return false;
      }
    }

    /** Keeps the lock, because the method may be in a call that an interrupt does not stop. */
    synchronized void interrupt() {
      if (interrupts && !isFinishing) {
        wasInterrupted = true;
        thread.interrupt();
      }
    }

    void finish() {
      synchronized (this) {
        isFinishing = true;
        if (wasInterrupted && thread == Thread.currentThread()) {
          Thread.interrupted();
        }
      }
      heldByThread.remove(held);
      try {
        held.close();
      } catch (LockLostException e) {
        // ShedLock unlocks in a finally block, where an exception would hide the method's own.
        LOG.log(WARNING, "a ShedLock method finished after it lost its lock: " + e.getMessage());
      } finally {
        running.remove(this);
        finished.countDown();
      }
    }
  }

  /** Unlike ShedLock's AbstractSimpleLock, this can still be unlocked after a failed extension. */
  private static final class Handle implements SimpleLock {
    private final Execution execution;
    private final AtomicBoolean isUsed = new AtomicBoolean();

    Handle(Execution execution) {
      this.execution = execution;
    }

    @Override
    public void unlock() {
      requireUnused(isUsed.getAndSet(true));
      execution.finish();
    }

    @Override
    public Optional<SimpleLock> extend(Duration lockAtMostFor, Duration lockAtLeastFor) {
      requireUnused(isUsed.get());
      if (!execution.extend(lockAtMostFor, lockAtLeastFor)) {
        return Optional.empty();
      }
      isUsed.set(true);
      return Optional.of(new Handle(execution));
    }

    private void requireUnused(boolean wasUsed) {
      if (wasUsed) {
        throw new IllegalStateException(
            execution.held.name() + " has already been unlocked or extended");
      }
    }
  }
}
