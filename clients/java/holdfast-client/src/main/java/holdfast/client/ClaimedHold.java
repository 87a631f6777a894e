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
      giveUp(e);
      throw e;
    }
  }

  /**
   * Records a success with steps that the cluster may reject. The handler is then still the holder,
   * so the deadlines are watched until the response has arrived.
   */
  void settleUnlessRejected(String operation, Fields params) {
    isSettled = true;
    state.isSettling = true;
    try {
      core.transport.settleOn(state.lease.id, operation, params, Clock.NEVER);
      outcome = Outcome.SUCCESS;
      state.endWork();
    } catch (HoldfastException e) {
      if (e instanceof LockLostException || e.outcome() == HoldfastException.Outcome.UNKNOWN) {
        state.endWork();
      }
      isSettled = state.isEnding();
      // If another thread made this call, the handler may have returned meanwhile.
      if (state.isEnding()) {
        giveUp(e);
      }
      throw e;
    } finally {
      state.isSettling = false;
    }
  }

  private void giveUp(HoldfastException failure) {
    unrecorded = failure;
    if (!(failure instanceof LockLostException)) {
      state.lease.retire(); // The work would otherwise stay claimed.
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
