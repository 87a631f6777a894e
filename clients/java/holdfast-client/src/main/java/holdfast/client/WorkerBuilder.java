package holdfast.client;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The settings of a {@link Worker} that has not started yet. With Spring Boot, call {@link
 * #declare} in a {@code @Bean} method instead of {@link #start}.
 */
public final class WorkerBuilder {
  private final WorkerList list;
  private final Function<WorkerBuilder, BaseWorker> factory;
  private final boolean isForQueue;

  long ttlMs;
  long drainMs;
  int concurrency = 1;
  long maxPauseMs = 10_000;
  boolean interrupts = true;
  boolean errorDetails;
  Consumer<Throwable> onError = error -> {};
  ThreadFactory threadFactory = Threads.daemons("handler");

  /** Null unless the program has chosen, because the default depends on who starts the worker. */
  private Boolean continuesOnError;

  private WorkerBuilder(
      Core core,
      Function<WorkerBuilder, BaseWorker> factory,
      boolean isForQueue,
      long ttlMs,
      long drainMs) {
    this.list = core.workerList;
    this.factory = factory;
    this.isForQueue = isForQueue;
    this.ttlMs = ttlMs;
    this.drainMs = drainMs;
  }

  static WorkerBuilder forQueue(Core core, Function<WorkerBuilder, BaseWorker> factory) {
    return new WorkerBuilder(core, factory, true, 30_000, 30_000);
  }

  static WorkerBuilder of(Core core, Function<WorkerBuilder, BaseWorker> factory) {
    return new WorkerBuilder(core, factory, false, core.settings.ttlMs(), Clock.NEVER);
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
   * Limits how long a queue's worker pauses while it keeps failing and other workers succeed. The
   * default is 10 seconds, and zero turns the pause off.
   */
  public WorkerBuilder maxPause(Duration limit) {
    requireQueue("maxPause");
    maxPauseMs = Clock.millis("maxPause", limit);
    return this;
  }

  /**
   * With true, a failed item also stores the causes and the first stack frames of its exception.
   */
  public WorkerBuilder errorDetails(boolean enabled) {
    requireQueue("errorDetails");
    errorDetails = enabled;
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
   * continues. The default is false, except for a {@link DeclaredWorker}.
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
    BaseWorker worker = create(false);
    worker.start();
    return worker;
  }

  /**
   * Declares a worker without starting it. The Spring Boot module runs each bean of the returned
   * type. The worker reads this builder's settings when it starts, so do not change them later. The
   * module's {@code holdfast.drain-time} replaces {@link #drain}.
   */
  public DeclaredWorker declare() {
    var declaration = new DeclaredWorker(list, () -> create(true));
    list.declared(declaration);
    return declaration;
  }

  private BaseWorker create(boolean continuesByDefault) {
    BaseWorker worker = factory.apply(this);
    worker.continuesOnError = Objects.requireNonNullElse(continuesOnError, continuesByDefault);
    return worker;
  }

  private void requireQueue(String setting) {
    if (!isForQueue) {
      throw new IllegalStateException(setting + " applies only to the worker of a queue");
    }
  }
}
