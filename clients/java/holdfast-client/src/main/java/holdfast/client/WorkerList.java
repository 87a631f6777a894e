package holdfast.client;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The workers that a health check looks at. See {@link Holdfast#workers}. */
final class WorkerList {
  private final Set<BaseWorker> workers = new LinkedHashSet<>();
  private final List<DeclaredWorker> unstarted = new ArrayList<>();

  synchronized void declared(DeclaredWorker declaration) {
    unstarted.add(declaration);
  }

  synchronized void started(DeclaredWorker declaration) {
    unstarted.remove(declaration);
  }

  synchronized int unstartedCount() {
    return unstarted.size();
  }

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
