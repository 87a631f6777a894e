package holdfast.client;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** The part of every hold that the work can look at. */
abstract class BaseHold implements Hold {
  final Core core;
  final HoldState state;

  BaseHold(Core core, HoldState state) {
    this.core = core;
    this.state = state;
  }

  /** Returns null unless this library has created the hold. */
  static String leaseOf(Hold hold) {
    return hold instanceof BaseHold own ? own.state.lease.id : null;
  }

  @Override
  public long token() {
    return state.token;
  }

  @Override
  public boolean isHeld() {
    return state.look() == null;
  }

  @Override
  public void checkHeld() {
    Loss loss = state.look();
    if (loss != null) {
      throw new LockLostException(loss, null);
    }
  }

  @Override
  public Duration remaining() {
    return Duration.ofMillis(state.remainingMs());
  }

  @Override
  public void onLost(Consumer<Loss> listener) {
    state.listen(Objects.requireNonNull(listener), true);
  }

  /** Makes a call about this hold, and tells the work to stop if the hold has ended. */
  Fields call(String operation, Fields params) {
    try {
      return core.transport.callOn(state.lease.id, operation, params, 0);
    } catch (LockLostException e) {
      state.lose(e.loss());
      throw e;
    }
  }

  @Override
  public String toString() {
    return state.name + " (token " + state.token + ")";
  }
}
