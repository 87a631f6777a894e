package holdfast.client;

/**
 * A hook that observes holds, items and runs, for example for metrics or logging. It cannot change
 * the work: if it throws, the work continues, and the client logs the first such fault. A hook that
 * blocks delays the work, but never a renewal or the report of a loss.
 */
@FunctionalInterface
public interface WorkObserver {
  /** What is held. */
  enum Kind {
    /** A lock, a shared lock or a semaphore. */
    LOCK,
    /** A term as the leader of an election. */
    LEADERSHIP,
    /** An attempt at an item of a queue. */
    ITEM,
    /** An attempt at a run of a job. */
    RUN
  }

  /** How the work has ended. */
  enum Outcome {
    /** The lock was released, the item was acknowledged, or the run was recorded as done. */
    SUCCESS,
    /** The work has failed, or its result could not be recorded. */
    FAILURE,
    /** The hold was lost, the work was told to stop, or the item was given back. */
    STOPPED
  }

  /**
   * Work that is about to begin.
   *
   * @param kind what is held
   * @param name the name of the lock, election, queue or job
   * @param token the fencing token
   * @param isScoped whether the work and its {@link Ending} run on the current thread, so that the
   *     hook may set thread-local variables. This is false for a {@link Held} that the program
   *     closes itself.
   */
  record Work(Kind kind, String name, long token, boolean isScoped) {}

  /** The second half of an observation. */
  @FunctionalInterface
  interface Ending {
    /**
     * Called once, after the release or the recording of the result. Work that is not scoped also
     * ends when its hold is lost.
     *
     * @param error the exception that caused a {@link Outcome#FAILURE}, or null
     */
    void end(Outcome outcome, Throwable error);
  }

  /** Called on the work's thread, after the grant or claim and before the work. */
  Ending begin(Work work);
}
