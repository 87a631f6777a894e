package holdfast.spring;

import holdfast.client.Holdfast;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;

/**
 * Drains workers and ShedLock methods while the beans that they use are still alive. The client
 * stays open until Spring destroys it, so destroy methods can still use it.
 */
final class HoldfastShutdown implements SmartLifecycle {
  /** The phase of the web server's graceful shutdown, so that the two waits do not add up. */
  static final int PHASE = DEFAULT_PHASE - 1024;

  private final ConfigurableApplicationContext context;
  private final Duration drainTime;

  HoldfastShutdown(ConfigurableApplicationContext context, Duration drainTime) {
    this.context = context;
    this.drainTime = drainTime;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }

  @Override
  public void start() {}

  /** Always true, so that a context that was paused or stopped earlier is drained when closed. */
  @Override
  public boolean isRunning() {
    return true;
  }

  @Override
  public void stop() {
    drain().join();
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // A failure must not hold up the shutdown.
  public void stop(Runnable callback) {
    drain().whenComplete((result, failure) -> callback.run());
  }

  private CompletableFuture<Void> drain() {
    // A context that is only paused or stopped can start again, but only declared workers can.
    if (!context.isClosed()) {
      return CompletableFuture.completedFuture(null);
    }
    return CompletableFuture.allOf(
        Stream.concat(
                existing(context, Holdfast.class)
                    .map(client -> inThread(() -> client.drain(drainTime))),
                existing(context, Drainable.class)
                    .map(bean -> inThread(() -> bean.drain(drainTime))))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Leaves out lazy beans that were never used, and the beans of a parent context. */
  static <T> Stream<T> existing(ConfigurableApplicationContext context, Class<T> type) {
    return Arrays.stream(context.getBeanNamesForType(type, false, false))
        .filter(context.getBeanFactory()::containsSingleton)
        .map(name -> context.getBean(name, type));
  }

  static CompletableFuture<Void> inThread(Runnable task) {
    return CompletableFuture.runAsync(task, work -> new Thread(work, "holdfast-drain").start());
  }
}
