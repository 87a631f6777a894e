package holdfast.client;

import holdfast.client.WorkObserver.Outcome;
import java.util.Map;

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
      record(operation, params);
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
      record(operation, params);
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

  /**
   * A gateway's rejection may be temporary, so the request is resent for as long as it can succeed.
   */
  private void record(String operation, Fields params) {
    try (var call = new Call(core.transport, operation)) {
      call.concerns(state.lease.id, params);
      call.onRetry(new UnrecordedResult(state, call, this::askOnceIfHeld)::failed);
      Threads.uninterruptibly(() -> call.send(params, 0, Clock.NEVER));
    } finally {
      state.blockedResult = null;
    }
  }

  /** Throws {@link LockLostException} if the cluster says that the claim has ended. */
  void askIfHeld() {
    core.transport.callOn(state.lease.id, "kv.txn", Fields.of("heldBy", guard()), 0);
  }

  /** Makes no retries, because they would delay the result that is waiting to be resent. */
  private void askOnceIfHeld() {
    Fields params = Fields.of("heldBy", guard());
    try (var call = new Call(core.transport, "kv.txn")) {
      call.concerns(state.lease.id, params);
      Threads.uninterruptibly(() -> call.attempt(Json.write(params.map()), Call.PATIENCE_MS));
    }
  }

  /** Returns the parameter {@code heldBy} for this hold. */
  abstract Map<String, Object> guard();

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
