package holdfast.client;

import static java.lang.System.Logger.Level.ERROR;
import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The client's own threads. They are platform threads outside the common pool, so that busy
 * application code cannot delay a renewal or a loss.
 */
final class Threads {
  static final System.Logger LOG = Logging.logger();

  /** Work that an interrupt ends early, and that can be started again. */
  interface Interruptible<T> {
    T get() throws InterruptedException;
  }

  private final Timer timer = new Timer();
  private final ThreadFactory background = daemons("background");

  Threads() {
    timer.start();
  }

  static ThreadFactory daemons(String name) {
    return named(name, true);
  }

  /**
   * The threads get the context class loader of this method's caller. Since JDK 19, they would
   * otherwise get the system's loader, which sees nothing inside a Spring Boot jar.
   */
  static ThreadFactory named(String name, boolean isDaemon) {
    var count = new AtomicInteger();
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    return task -> {
      // The creator's inheritable variables, such as a security context, belong to its request.
      var thread =
          new Thread(null, task, "holdfast-" + name + "-" + count.incrementAndGet(), 0, false);
      thread.setDaemon(isDaemon);
      thread.setContextClassLoader(loader);
      return thread;
    };
  }

  /** See {@link Timer#at}. */
  Timer.Alarm at(long timeMs, Runnable task) {
    return timer.at(timeMs, task);
  }

  /**
   * Runs a task that may block. A pool would have a lock, which the {@link Timer} must not take.
   */
  void run(Runnable task) {
    Thread thread = background.newThread(task);
    thread.setUncaughtExceptionHandler((unused, e) -> LOG.log(ERROR, "a callback has failed", e));
    thread.start();
  }

  /** Runs a task that may block after a delay, unless the client is closed first. */
  Timer.Alarm runAfter(long delayMs, Runnable task) {
    return at(Clock.now() + delayMs, () -> run(task));
  }

  /** Logs on another thread, because an appender may block. */
  void warn(String message) {
    run(() -> LOG.log(WARNING, message));
  }

  /** A late callback still gets a background thread. */
  void close() {
    timer.stop();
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
