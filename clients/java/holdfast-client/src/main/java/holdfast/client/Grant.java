package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** A granted lock or leadership. */
final class Grant extends BaseHold implements Leadership {
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private final AtomicBoolean isClosed = new AtomicBoolean();
  private final AtomicBoolean hasLimit = new AtomicBoolean();

  /** Receives the loss, or null, after the first {@link #end}. */
  volatile Consumer<Loss> onEnd = loss -> {};

  /** Runs whenever the holder has reported progress. */
  volatile Runnable onProgress = () -> {};

  Grant(Core core, HoldState state) {
    super(core, state);
  }

  @Override
  public String name() {
    return state.name;
  }

  @Override
  public String key() {
    return (String) state.reference;
  }

  @Override
  public void progress(String note) {
    call("lock.annotate", Fields.of("key", key()).with("progress", Texts.remark(note)));
    onProgress.run();
  }

  @Override
  public void proclaim(String value) {
    call("election.proclaim", Fields.of("key", key()).with("value", value));
  }

  @Override
  public void holdAtMost(Duration limit) {
    holdAtMost(Clock.millis("the limit", limit));
  }

  /** Tells the work to stop a margin before this time has passed, and then releases the lock. */
  void holdAtMost(long durationMs) {
    if (state.order() == null) {
      state.limitTo(durationMs);
      if (hasLimit.compareAndSet(false, true)) {
        state.listen(loss -> releaseIfOverdue(), false);
      }
    }
  }

  private void releaseIfOverdue() {
    if (state.isOverdue()) {
      core.threads.runAfter(state.limits.ownMarginMs(), this::release);
    }
  }

  /** If the grant is lost, makes {@link #close} skip the release. The cluster ends the grant. */
  void leaveIfLost() {
    // A time limit has its own release.
    if (state.isLost() && !state.isOverdue() && isReleased.compareAndSet(false, true)) {
      state.finish();
    }
  }

  /** Calls the function and releases the lock. A loss takes precedence over the result. */
  <R, E extends Exception> R apply(DistributedLock.LockFunction<R, E> function, boolean interrupts)
      throws E, InterruptedException {
    state.whenStuck(stuck -> Threads.LOG.log(WARNING, stuck.getMessage()));
    if (interrupts) {
      state.attach();
    }
    R result;
    try {
      result = function.apply(this);
    } catch (Throwable failure) {
      Loss loss = end();
      if (loss != null && failure instanceof Exception && !(failure instanceof LockLostException)) {
        throw new LockLostException(loss, failure);
      }
      throw failure;
    }
    close();
    return result;
  }

  @Override
  public void close() {
    Loss loss = end();
    if (loss != null) {
      throw new LockLostException(loss, null);
    }
  }

  /** Releases the lock. The first call returns the loss, if there was one. */
  Loss end() {
    if (!isClosed.compareAndSet(false, true)) {
      return null;
    }
    state.order(); // A paused process may get here before its timer.
    Loss order = state.endWork();
    Loss found = release();
    Loss loss = order == null ? found : order;
    onEnd.accept(loss);
    return loss;
  }

  /** Returns the loss if the cluster had already ended the grant. */
  private Loss release() {
    if (!isReleased.compareAndSet(false, true)) {
      return null;
    }
    core.renewer.remove(state.lease);
    long now = Clock.now();
    long untilMs =
        Math.min(now + core.settings.timeoutMs(), Math.max(state.lease.expiresAtMs(), now + 1000));
    try {
      Fields response =
          core.transport.settleOn(state.lease.id, "lock.release", Fields.of("key", key()), untilMs);
      return response.flag("released") ? null : Loss.reported(name(), response.object("ended"));
    } catch (HoldfastException e) {
      if (!e.is("CLOSED")) {
        Threads.LOG.log(WARNING, name() + " is left to expire: " + e.getMessage());
      }
      return null;
    } finally {
      state.finish();
    }
  }
}
