package holdfast.client;

import holdfast.client.WorkObserver.Ending;
import holdfast.client.WorkObserver.Kind;
import holdfast.client.WorkObserver.Outcome;
import java.time.Duration;
import java.util.concurrent.CompletionException;

/** Follows "Elections" in docs/internals/client-rules.md. */
final class LeaderWorker extends BaseWorker {
  private final Fields params;
  private final Handler<Leadership> handler;
  private volatile long failedAfterMs;

  LeaderWorker(Core core, Fields params, Handler<Leadership> handler, WorkerBuilder settings) {
    super(core, Kind.LEADERSHIP, params.text("name"), settings);
    this.params = params;
    this.handler = handler;
  }

  @Override
  void step() throws InterruptedException {
    if (!running.isEmpty()) {
      awaitHandlers(); // Campaigning now could run the function twice in this process.
    } else if (Clock.now() >= resumesAtMs) { // The function may have failed a moment ago.
      var campaign = new Acquisition(core, "election.campaign", params, ttlMs, Clock.NEVER, true);
      setCancellation(campaign::cancel);
      var grant = new Grant(core, campaign.run());
      failedClaims.clear();
      if (isStopping()) {
        grant.end();
      } else {
        failedWork.retryStarted(failedAfterMs);
        spawn(
            grant.state, grant, handler::handle, (result, ending) -> resign(grant, result, ending));
      }
    }
  }

  private void resign(Grant grant, Result result, Ending ending) {
    boolean wasLost = grant.end() != null || result.order() != null;
    Throwable failure = result.failure();
    Outcome outcome = failure == null ? Outcome.SUCCESS : Outcome.FAILURE;
    ending.end(wasLost ? Outcome.STOPPED : outcome, failure);
    if (failure == null) {
      if (!wasLost && isManaged) {
        fail(
            new CompletionException(
                "the leader's function has returned; make it run until it is interrupted", null));
      } else if (!wasLost) {
        stop();
      }
    } else if (!wasLost && !isFromOutage(failure) && !continuesOnError) {
      fail(new CompletionException("the leader's function has failed", failure));
    } else if (!wasLost || !isFromOrder(failure)) {
      failedAfterMs = Math.min(result.tookMs(), FAILED_WORK_MS);
      // The other candidates lead first, and their terms may take long to fail.
      long pauseMs = failedWork.addBeforeRetry(failure, FAILED_WORK_MS);
      resumesAtMs = Clock.now() + (continuesOnError ? pauseMs : 1000);
      report("the leader of " + name + " has failed, and campaigns again", failure);
    }
  }

  private static boolean isFromOutage(Throwable failure) {
    return causes(failure)
        .anyMatch(
            cause ->
                cause instanceof HoldfastException e
                    && (e.isTemporary() || e.outcome() == HoldfastException.Outcome.UNKNOWN));
  }

  private static boolean isFromOrder(Throwable failure) {
    return causes(failure)
        .anyMatch(
            cause -> cause instanceof InterruptedException || cause instanceof LockLostException);
  }

  /** A leader's function runs until it is told to stop, so there is nothing to drain. */
  @Override
  public void stop(Duration drain) {
    super.stop(Duration.ZERO);
  }
}
