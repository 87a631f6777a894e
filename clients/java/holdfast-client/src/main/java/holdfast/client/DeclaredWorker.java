package holdfast.client;

import java.util.Optional;
import java.util.function.Supplier;

/**
 * A worker that a framework starts and stops. With Spring Boot, return the result of {@link
 * WorkerBuilder#declare} from a {@code @Bean} method.
 */
public final class DeclaredWorker {
  private final Supplier<BaseWorker> factory;
  private final WorkerList list;
  private BaseWorker current;

  DeclaredWorker(WorkerList list, Supplier<BaseWorker> factory) {
    this.list = list;
    this.factory = factory;
  }

  /**
   * Starts the worker on behalf of a framework, such as the Spring Boot module. Nobody awaits such
   * a worker, so {@link WorkerBuilder#continueOnError} is its default, and a leader's function that
   * returns counts as a failure that stops the worker.
   *
   * @return an empty value if the worker is already running
   */
  public synchronized Optional<Worker> startManaged() {
    if (current != null && !current.isStopping()) {
      return Optional.empty();
    }
    BaseWorker worker = factory.get();
    worker.isManaged = true;
    worker.start();
    current = worker;
    list.started(this);
    return Optional.of(worker);
  }
}
