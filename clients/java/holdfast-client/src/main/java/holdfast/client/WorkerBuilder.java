package holdfast.client;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The settings of a {@link Worker} that has not started yet. With Spring Boot, return the builder
 * from a {@code @Bean} method instead of calling {@link #start}.
 */
public final class WorkerBuilder {
  private final Function<WorkerBuilder, BaseWorker> factory;
  private final boolean isForQueue;

  long ttlMs;
  long drainMs;
  int concurrency = 1;
  long maxPauseMs = 10_000;
  boolean interrupts = true;
  Consumer<Throwable> onError = error -> {};
  ThreadFactory threadFactory = Threads.daemons("handler");

  /** Null unless the program has chosen, because the default depends on who starts the worker. */
  private Boolean continuesOnError;

  private boolean isStartedByProgram;
  private BaseWorker managed;

  private WorkerBuilder(
      Function<WorkerBuilder, BaseWorker> factory, boolean isForQueue, long ttlMs, long drainMs) {
    this.factory = factory;
    this.isForQueue = isForQueue;
    this.ttlMs = ttlMs;
    this.drainMs = drainMs;
  }

  static WorkerBuilder forQueue(Function<WorkerBuilder, BaseWorker> factory) {
    return new WorkerBuilder(factory, true, 30_000, 30_000);
  }

  static WorkerBuilder of(long ttlMs, Function<WorkerBuilder, BaseWorker> factory) {
    return new WorkerBuilder(factory, false, ttlMs, Clock.NEVER);
  }

  /** Sets how many items a queue's worker processes at once, from 1 (the default) to 1,000. */
  public WorkerBuilder concurrency(int count) {
    requireQueue("concurrency");
    if (count < 1 || count > 1000) {
      throw new IllegalArgumentException("the concurrency must be from 1 to 1000, but is " + count);
    }
    concurrency = count;
    return this;
  }

  /**
   * Limits how long a queue's worker pauses while other workers succeed with the items that it
   * fails. The default is 10 seconds, and zero turns the pause off.
   */
  public WorkerBuilder maxPause(Duration limit) {
    requireQueue("maxPause");
    maxPauseMs = Clock.millis("maxPause", limit);
    return this;
  }

  /**
   * Sets the time after which the work of a crashed worker passes on. The default is 30 seconds for
   * a queue, and otherwise the client's TTL.
   */
  public WorkerBuilder ttl(Duration ttl) {
    ttlMs = Clock.ttlMillis(ttl);
    return this;
  }

  /**
   * Sets how long handlers may continue after {@link Worker#stop()}. The default is 30 seconds for
   * a queue, and no limit for a job. A leader has no drain time.
   */
  public WorkerBuilder drain(Duration time) {
    drainMs = Clock.millis("the drain time", time);
    return this;
  }

  /** With false, handlers are never interrupted, and must watch their {@link Hold} instead. */
  public WorkerBuilder interruptOnLoss(boolean enabled) {
    interrupts = enabled;
    return this;
  }

  /** Sets a listener for the worker's errors, which are also logged. It is called concurrently. */
  public WorkerBuilder onError(Consumer<Throwable> listener) {
    onError = Objects.requireNonNull(listener);
    return this;
  }

  /**
   * With true, no error stops the worker. If the cluster rejects a claim or a job's definition, or
   * a leader's function throws, the worker reports the error, pauses for up to 10 seconds, and
   * continues. The default is false, except for {@link #startManaged}.
   */
  public WorkerBuilder continueOnError(boolean enabled) {
    continuesOnError = enabled;
    return this;
  }

  /** Sets the factory of the handlers' threads, such as {@code Thread.ofVirtual().factory()}. */
  public WorkerBuilder threadFactory(ThreadFactory factory) {
    threadFactory = Objects.requireNonNull(factory);
    return this;
  }

  /**
   * Starts a worker.
   *
   * @throws HoldfastException if the cluster rejects a job's definition, unless {@link
   *     #continueOnError} is set
   */
  public Worker start() {
    BaseWorker replaced = takeOver();
    if (replaced != null && isForQueue) {
      replaced.close(); // Only the worker limits the concurrency of a queue's handlers.
    } else if (replaced != null) {
      replaced.stop();
    }
    BaseWorker worker = factory.apply(this);
    worker.continuesOnError = Boolean.TRUE.equals(continuesOnError);
    worker.start();
    return worker;
  }

  private synchronized BaseWorker takeOver() {
    isStartedByProgram = true;
    return managed;
  }

  /**
   * Starts a worker on behalf of a framework, such as the Spring Boot module. Nobody awaits such a
   * worker, so {@link #continueOnError} is its default, and a leader's function that returns counts
   * as a failure that stops the worker.
   *
   * <p>The program takes precedence, so that the worker never runs twice: a later call of {@link
   * #start} stops the managed worker.
   *
   * @return an empty value if the program has called {@code start}, or a managed worker is running
   */
  public synchronized Optional<Worker> startManaged() {
    if (isStartedByProgram || (managed != null && !managed.isStopping())) {
      return Optional.empty();
    }
    BaseWorker worker = factory.apply(this);
    worker.continuesOnError = !Boolean.FALSE.equals(continuesOnError);
    worker.isManaged = true;
    worker.start();
    managed = worker;
    return Optional.of(worker);
  }

  private void requireQueue(String setting) {
    if (!isForQueue) {
      throw new IllegalStateException(setting + " applies only to the worker of a queue");
    }
  }
}
