package holdfast.client;

import holdfast.client.WorkObserver.Ending;
import holdfast.client.WorkObserver.Kind;
import holdfast.client.WorkObserver.Outcome;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;

/** Follows "Elections" in docs/internals/client-rules.md. */
final class LeaderWorker extends BaseWorker {
  private static final long LOOK_MS = 1000;

  private final Fields params;
  private final Handler<Leadership> handler;
  private final TermSeries terms = new TermSeries();

  /** The failed term whose successors are being followed. */
  private volatile long followedToken;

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
        terms.began(grant.token(), Clock.now());
        grant.onProgress = () -> terms.observe(grant.token(), true, Clock.now());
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
      long pauseMs = terms.failed(failure, result.tookMs(), Clock.now());
      resumesAtMs = Clock.now() + (continuesOnError ? pauseMs : 1000);
      report("the leader of " + name + " has failed, and campaigns again", failure);
      followedToken = grant.token();
      core.threads.tryRun(() -> followSuccessors(grant.token()));
    }
  }

  /** The other candidates lead first, so their terms show whether the failure persists. */
  private void followSuccessors(long failedToken) {
    Fields question = Fields.of("name", params.text("name")).with("limit", 1);
    do {
      try {
        for (Fields leader : core.transport.call("lock.inspect", question).objects("holders")) {
          terms.observe(leader.number("token"), leader.has("progress"), Clock.now());
        }
      } catch (HoldfastException e) {
        if (!e.isTemporary()) {
          return; // Without the permission to read, only this candidate's own terms count.
        }
      }
    } while (!stopsWithin(LOOK_MS) && followedToken == failedToken && terms.isOpen(Clock.now()));
  }

  @Override
  Optional<Throwable> failingWork() {
    return terms.current(Clock.now()).or(super::failingWork);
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
