package holdfast.spring;

import static java.lang.System.Logger.Level.WARNING;

import holdfast.client.DeclaredWorker;
import holdfast.client.Holdfast;
import holdfast.client.Logging;
import holdfast.client.Worker;
import holdfast.client.WorkerStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;

/** Runs the context's {@link DeclaredWorker} beans while the application is ready and running. */
final class DeclaredWorkers implements SmartLifecycle, DisposableBean {
  private static final System.Logger LOG = Logging.logger();

  private final ConfigurableApplicationContext context;
  private final boolean isEnabled;
  private final Duration drainTime;
  private final List<Worker> workers = new ArrayList<>();

  /** Null until the context starts for the first time. */
  private List<DeclaredWorker> declarations;

  private boolean isReady;
  private boolean isRunning;

  DeclaredWorkers(ConfigurableApplicationContext context, boolean isEnabled, Duration drainTime) {
    this.context = context;
    this.isEnabled = isEnabled;
    this.drainTime = drainTime;
  }

  @Override
  public int getPhase() {
    return HoldfastShutdown.PHASE;
  }

  @Override
  public synchronized void start() {
    if (declarations == null) {
      // Lazy beans are created now, so that a failure prevents the start of every worker.
      declarations =
          isEnabled
              ? List.copyOf(context.getBeansOfType(DeclaredWorker.class, false, true).values())
              : List.of();
      HoldfastShutdown.existing(context, Holdfast.class)
          .forEach(DeclaredWorkers::warnAboutEarlyWorkers);
      context.addApplicationListener(new ReadyListener(context, this::ready));
    }
    isRunning = true;
    startWorkers();
  }

  private static void warnAboutEarlyWorkers(Holdfast client) {
    for (WorkerStatus worker : client.workers()) {
      LOG.log(
          WARNING,
          "the worker for "
              + worker.name()
              + " was started before the application was ready, so its handler can run"
              + " before event listeners exist and migrations have finished; replace"
              + " start() with declare(), and return the DeclaredWorker from a @Bean method");
    }
  }

  private synchronized void ready() {
    isReady = true;
    startWorkers();
    if (isEnabled && isRunning) {
      HoldfastShutdown.existing(context, Holdfast.class)
          .forEach(DeclaredWorkers::warnAboutUnstartedWorkers);
    }
  }

  private static void warnAboutUnstartedWorkers(Holdfast client) {
    int count = client.unstartedDeclarations();
    if (count > 0) {
      LOG.log(
          WARNING,
          "declared workers that do not run, because they are not beans: "
              + count
              + "; return each result of declare() from its own @Bean method");
    }
  }

  /** A context that is stopped or closed late in its start can still become ready. */
  private void startWorkers() {
    if (isReady && isRunning) {
      declarations.forEach(declared -> declared.startManaged().ifPresent(workers::add));
    }
  }

  @Override
  public synchronized boolean isRunning() {
    return isRunning;
  }

  @Override
  public void stop() {
    stopClaiming().forEach(worker -> worker.closeAfter(drainTime));
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // A failure must not hold up the shutdown.
  public void stop(Runnable callback) {
    List<Worker> stopping = stopClaiming();
    HoldfastShutdown.inThread(() -> stopping.forEach(worker -> worker.closeAfter(drainTime)))
        .whenComplete((result, failure) -> callback.run());
  }

  private synchronized List<Worker> stopClaiming() {
    isRunning = false;
    List<Worker> stopping = List.copyOf(workers);
    workers.clear();
    stopping.forEach(worker -> worker.stop(drainTime));
    return stopping;
  }

  /** A context whose refresh fails destroys its beans without stopping them. */
  @Override
  public void destroy() {
    stop();
  }
}
