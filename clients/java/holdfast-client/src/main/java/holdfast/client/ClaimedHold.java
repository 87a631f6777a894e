package holdfast.client;

import holdfast.client.WorkObserver.Outcome;

/** An item or a run, whose result either the handler or the worker records. */
abstract class ClaimedHold extends BaseHold {
  private volatile boolean isSettled;
  private volatile Outcome outcome = Outcome.STOPPED;
  private volatile HoldfastException unrecorded;

  ClaimedHold(Core core, HoldState state) {
    super(core, state);
  }

  /**
   * Records a result, through an outage of any length. After a timeout, the handler could not know
   * what was recorded, and the worker's own result could contradict the handler's.
   */
  void settle(String operation, Fields params) {
    isSettled = true;
    state.endWork();
    try {
      core.transport.settleOn(state.lease.id, operation, params, Clock.NEVER);
      outcome =
          switch (params.text("outcome")) {
            case "done" -> Outcome.SUCCESS;
            case "retry", "dead", "failed" -> Outcome.FAILURE;
            default -> operation.equals("queue.ack") ? Outcome.SUCCESS : Outcome.STOPPED;
          };
    } catch (HoldfastException e) {
      unrecorded = e;
      if (!(e instanceof LockLostException)) {
        state.lease.retire(); // The work would otherwise stay claimed.
      }
      throw e;
    }
  }

  /** Tells the observers what the cluster has recorded. */
  void endObservation(WorkObserver.Ending ending, Throwable failure) {
    boolean isRejected =
        unrecorded != null
            && !(unrecorded instanceof LockLostException)
            && !unrecorded.is("CLOSED");
    ending.end(isRejected ? Outcome.FAILURE : outcome, failure == null ? unrecorded : failure);
  }

  boolean isSettled() {
    return isSettled;
  }
}
