package holdfast.client;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The workers that a health check looks at. See {@link Holdfast#workers}. */
final class WorkerList {
  private final Set<BaseWorker> workers = new LinkedHashSet<>();

  synchronized void add(BaseWorker worker) {
    workers.removeIf(other -> other.hasFailed() && other.name.equals(worker.name));
    workers.add(worker);
  }

  synchronized void remove(BaseWorker worker) {
    workers.remove(worker);
  }

  synchronized List<WorkerStatus> statuses() {
    return workers.stream().map(BaseWorker::status).toList();
  }
}
