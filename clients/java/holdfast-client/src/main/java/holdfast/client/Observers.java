package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import holdfast.client.WorkObserver.Ending;
import holdfast.client.WorkObserver.Kind;
import holdfast.client.WorkObserver.Outcome;
import holdfast.client.WorkObserver.Work;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;

/** Calls the hooks of one client, and keeps their faults away from the work. */
final class Observers {
  private final List<WorkObserver> hooks = new CopyOnWriteArrayList<>();
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  void addAll(List<WorkObserver> added) {
    hooks.addAll(added);
  }

  /** Observes work that runs and ends on this thread. */
  Ending begin(Kind kind, String name, Hold hold) {
    return begin(new Work(kind, name, hold.token(), true));
  }

  /** Observes a grant until it is closed or lost, because a lost grant may never be closed. */
  void watch(Kind kind, Grant grant) {
    if (!hooks.isEmpty()) {
      Ending ending = begin(new Work(kind, grant.name(), grant.token(), false));
      grant.onEnd = loss -> ending.end(loss == null ? Outcome.SUCCESS : Outcome.STOPPED, null);
      grant.state.listen(grant.onEnd, false);
    }
  }

  /** The first hook ends last, so that scopes nest. Only the result's first call has an effect. */
  private Ending begin(Work work) {
    Deque<Ending> endings = new ArrayDeque<>(hooks.size());
    hooks.forEach(hook -> guarded(() -> endings.push(hook.begin(work))));
    var hasEnded = new AtomicBoolean();
    return (outcome, error) -> {
      if (hasEnded.compareAndSet(false, true)) {
        Throwable cause = outcome == Outcome.FAILURE ? error : null;
        endings.forEach(ending -> guarded(() -> ending.end(outcome, cause)));
      }
    };
  }

  private void guarded(Runnable hook) {
    try {
      hook.run();
    } catch (Throwable e) {
      if (hasWarned.compareAndSet(false, true)) {
        Threads.LOG.log(
            WARNING,
            "an observer has failed; the work continues, and later faults are not logged",
            e);
      }
    }
  }
}
