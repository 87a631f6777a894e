package holdfast.client;

import java.time.Duration;

/**
 * A loop that claims work and calls a {@link Handler}. It continues through outages of any length,
 * and keeps the JVM running until it has stopped.
 */
public interface Worker extends AutoCloseable {
  /**
   * Stops claiming, and returns at once. Running handlers may finish within the drain time, and are
   * then told to stop. A leader is told immediately.
   */
  void stop();

  /** Like {@link #stop()}, with another drain time. A later call can only shorten that time. */
  void stop(Duration drain);

  /** Returns false once the worker has stopped or failed, and its handlers have returned. */
  boolean isRunning();

  /**
   * Waits until the worker has stopped. From this call on, the worker fails if the cluster denies
   * it access. A worker that is not awaited retries until it has access, and so does a worker with
   * {@link WorkerBuilder#continueOnError}.
   *
   * @throws HoldfastException if the cluster has rejected the worker, or its handlers are stuck
   * @throws java.util.concurrent.CompletionException if a leader's function has failed, or a
   *     handler's thread could not be started
   */
  void await() throws InterruptedException;

  /** Stops the worker and waits for it, at most for the drain time and a margin. */
  @Override
  void close();

  // An overload would make worker::close ambiguous as the argument of ExecutorService.submit.
  /** Like {@link #close()}, with another drain time. */
  default void closeAfter(Duration drain) {
    stop(drain);
    close();
  }
}
