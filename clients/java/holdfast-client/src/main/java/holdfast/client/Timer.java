package holdfast.client;

import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs short tasks at their times, on a thread of its own. Holders depend on it to learn of a loss,
 * so it differs from the JDK's schedulers in two ways. It shares no lock with its callers, because
 * a virtual thread without a carrier would block everybody behind it in that lock's queue. It also
 * survives an {@link OutOfMemoryError}, and retries the task that failed.
 */
final class Timer {
  /** Sleeps may not count a suspension of the machine, so the clock is read at least this often. */
  static final long MAX_SLEEP_MS = 1000;

  private static final long RETRY_MS = 50;

  /** A task that is waiting for its time. */
  final class Alarm {
    private final long id = lastId.incrementAndGet();
    private final long atMs;
    private final Runnable task;

    private Alarm(long atMs, Runnable task) {
      this.atMs = atMs;
      this.task = task;
    }

    /** Does not stop a task that is already running. */
    void cancel() {
      alarms.remove(this);
    }

    boolean isOver() {
      return !alarms.contains(this);
    }
  }

  private final AtomicLong lastId = new AtomicLong();
  private final Set<Alarm> alarms =
      new ConcurrentSkipListSet<>(
          Comparator.<Alarm>comparingLong(alarm -> alarm.atMs)
              .thenComparingLong(alarm -> alarm.id));
  private final Thread thread;
  private volatile long wakesAtMs = Clock.NEVER;
  private volatile boolean isStopped;

  Timer(String name) {
    thread = Threads.daemons(name).newThread(this::run);
  }

  void start() {
    thread.start();
  }

  /** The task delays all others while it runs. It must be safe to repeat after a failure. */
  Alarm at(long timeMs, Runnable task) {
    var alarm = new Alarm(timeMs, task);
    alarms.add(alarm);
    if (timeMs < wakesAtMs) {
      LockSupport.unpark(thread);
    }
    return alarm;
  }

  void stop() {
    isStopped = true;
    LockSupport.unpark(thread);
  }

  private void run() {
    while (!isStopped) {
      long sleepMs;
      try {
        wakesAtMs = Clock.NEVER;
        long nextMs = runDue();
        wakesAtMs = nextMs;
        sleepMs = nextMs - Clock.now();
      } catch (Throwable e) {
        sleepMs = RETRY_MS;
      }
      Thread.interrupted();
      LockSupport.parkNanos(sleepMs * 1_000_000);
    }
  }

  /** Returns when to look again. */
  private long runDue() {
    long now = Clock.now();
    long nextMs = now + MAX_SLEEP_MS;
    for (Alarm alarm : alarms) {
      if (alarm.atMs > now) {
        return Math.min(nextMs, alarm.atMs);
      }
      try {
        alarm.task.run();
        alarm.cancel();
      } catch (Throwable e) {
        nextMs = now + RETRY_MS;
      }
    }
    return nextMs;
  }
}
