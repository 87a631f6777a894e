package holdfast.client;

import static java.lang.System.Logger.Level.ERROR;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The client's own threads. They are platform threads outside the common pool, so that busy
 * application code cannot delay a renewal or a loss.
 *
 * <p>The timer and the renewer never wait for anything that an application thread can hold, or can
 * be queued for. Even a short critical section is unsafe, because a virtual thread without a
 * carrier blocks every thread behind it. They therefore share only volatile fields, atomics and
 * non-blocking collections with other threads, and leave logging, lookups, files, interrupts and
 * callbacks to {@link #run}. {@code IndependenceTest} checks every method that they can reach.
 */
final class Threads {
  static final System.Logger LOG = Logging.logger();

  /** Work that an interrupt ends early, and that can be started again. */
  interface Interruptible<T> {
    T get() throws InterruptedException;
  }

  /** The classes that the timer and the renewer use. Loading a class takes the loader's locks. */
  static final List<Class<?>> PRELOADED =
      List.of(
          Call.class,
          Clock.class,
          ConditionFailedException.class,
          Credentials.class,
          Endpoint.class,
          Fields.class,
          HoldState.class,
          HoldfastException.class,
          Homing.class,
          HttpConnection.class,
          HttpResponse.class,
          Interrupter.class,
          Json.class,
          KeyValue.class,
          Lease.class,
          Limits.class,
          LockHeldException.class,
          LockLostException.class,
          Loss.class,
          Node.class,
          Nodes.class,
          OwnConnection.class,
          PemFiles.class,
          Renewer.class,
          Route.class,
          Settings.class,
          Threads.class,
          Timer.class,
          Transport.class);

  private final Timer timer = new Timer("timer");

  /** Runs short tasks that take locks of application threads, which the timer must not do. */
  private final Timer helper = new Timer("helper");

  private final ThreadFactory background;

  Threads() {
    this(daemons("background"));
  }

  Threads(ThreadFactory background) {
    this.background = background;
    for (Class<?> type : PRELOADED) {
      var unused = type.getNestMembers(); // This loads the nested classes too.
    }
    timer.start();
    helper.start();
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

  /** Runs a task on the timer. The task must follow the rule of this class. */
  Timer.Alarm at(long timeMs, Runnable task) {
    return timer.at(timeMs, task);
  }

  /** Runs a short task that may take a lock. No holder's safety may depend on that task. */
  Timer.Alarm onHelperAt(long timeMs, Runnable task) {
    return helper.at(timeMs, task);
  }

  /**
   * Runs a task that may block. A pool would have a lock, which the {@link Timer} must not take.
   */
  void run(Runnable task) {
    Thread thread = background.newThread(task);
    thread.setUncaughtExceptionHandler((unused, e) -> LOG.log(ERROR, "a callback has failed", e));
    thread.start();
  }

  /** Like {@link #run}, but returns false if the JVM cannot start another thread. */
  boolean tryRun(Runnable task) {
    try {
      run(task);
      return true;
    } catch (OutOfMemoryError e) {
      return false;
    }
  }

  /** Like {@link #run}, but uses the helper if the JVM cannot start another thread. */
  void runUrgently(Runnable task) {
    if (!tryRun(task)) {
      onHelperAt(Clock.now(), task);
    }
  }

  /** Runs a task that may block after a delay, unless the client is closed first. */
  Timer.Alarm runAfter(long delayMs, Runnable task) {
    return at(Clock.now() + delayMs, () -> run(task));
  }

  /** A late callback still gets a background thread. */
  void close() {
    timer.stop();
    helper.stop();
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
