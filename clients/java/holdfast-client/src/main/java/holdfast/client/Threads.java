package holdfast.client;

import static java.lang.System.Logger.Level.ERROR;
import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The client's own threads. They are platform threads outside the common pool, so that busy
 * application code cannot delay a renewal or a loss.
 */
final class Threads {
  static final System.Logger LOG = System.getLogger("holdfast");

  /** Work that an interrupt ends early, and that can be started again. */
  interface Interruptible<T> {
    T get() throws InterruptedException;
  }

  private final ScheduledThreadPoolExecutor timer =
      new ScheduledThreadPoolExecutor(1, daemons("timer"), new ThreadPoolExecutor.DiscardPolicy());
  private final ThreadPoolExecutor background =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          10,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          daemons("background"));

  Threads() {
    timer.setRemoveOnCancelPolicy(true);
  }

  static ThreadFactory daemons(String name) {
    return named(name, true);
  }

  static ThreadFactory named(String name, boolean isDaemon) {
    var count = new AtomicInteger();
    return task -> {
      // The creator's inheritable variables, such as a security context, belong to its request.
      var thread =
          new Thread(null, task, "holdfast-" + name + "-" + count.incrementAndGet(), 0, false);
      thread.setDaemon(isDaemon);
      return thread;
    };
  }

  /** Runs a task on the timer's thread. The task must not block, log, or call user code. */
  Future<?> at(long timeMs, Runnable task) {
    return timer.schedule(task, timeMs - Clock.now(), MILLISECONDS);
  }

  /** Runs a task that may block. */
  void run(Runnable task) {
    background.execute(
        () -> {
          try {
            task.run();
          } catch (RuntimeException | Error e) {
            LOG.log(ERROR, "a callback has failed", e);
          }
        });
  }

  /** Runs a task that may block after a delay, unless the client is closed first. */
  @SuppressWarnings("FutureReturnValueIgnored") // run logs the task's failure.
  void runAfter(long delayMs, Runnable task) {
    timer.schedule(() -> run(task), delayMs, MILLISECONDS);
  }

  /** Logs on another thread, because an appender may block. */
  void warn(String message) {
    run(() -> LOG.log(WARNING, message));
  }

  /** A late callback still gets a background thread, but no thread stays idle. */
  void close() {
    timer.shutdownNow();
    background.setKeepAliveTime(1, MILLISECONDS);
  }

  /** Completes the work even if the thread is interrupted, and keeps the interrupt. */
  static <T> T uninterruptibly(Interruptible<T> work) {
    boolean wasInterrupted = Thread.interrupted();
    try {
      while (true) {
        try {
          return work.get();
        } catch (InterruptedException e) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * Returns whether the latch has opened by {@code untilMs}. An interrupt does not end the wait.
   */
  static boolean await(CountDownLatch latch, long untilMs) {
    return uninterruptibly(() -> latch.await(untilMs - Clock.now(), MILLISECONDS));
  }
}
