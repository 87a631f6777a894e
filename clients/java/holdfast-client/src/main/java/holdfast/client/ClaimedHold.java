package holdfast.client;

/** An item or a run, whose result either the handler or the worker records. */
abstract class ClaimedHold extends BaseHold {
  private volatile boolean isSettled;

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
      core.transport.settle(operation, params, Clock.NEVER);
    } catch (HoldfastException e) {
      if (!(e instanceof LockLostException)) {
        state.lease.retire(); // The work would otherwise stay claimed.
      }
      throw e;
    }
  }

  boolean isSettled() {
    return isSettled;
  }
}
