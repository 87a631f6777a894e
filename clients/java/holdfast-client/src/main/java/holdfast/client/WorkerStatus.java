package holdfast.client;

import java.util.Optional;

/**
 * The health of a {@link Worker}. An outage of the cluster does not change it; see {@link
 * Holdfast#ping}.
 *
 * @param name the kind and the name of the work, such as {@code queue orders}
 * @param state whether the worker can do its work
 * @param error the latest error, unless the state is {@link State#RUNNING}
 */
public record WorkerStatus(String name, State state, Optional<Throwable> error) {
  /** Whether a worker can do its work. */
  public enum State {
    /** The worker is working, or waiting for work or for the leadership. */
    RUNNING,
    /**
     * The worker's last three claims, items or runs have failed recently, its term and a later term
     * have failed, all of its handlers ignore the order to stop, or a gateway blocks a result. The
     * worker can recover.
     */
    FAILING,
    /** An error has stopped the worker. */
    STOPPED
  }
}
