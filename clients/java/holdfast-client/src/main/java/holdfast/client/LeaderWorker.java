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
  private static final long REPORT_MS = 500;
  private static final String FAILED = "the holder failed: ";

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
        long beganMs = Clock.now();
        terms.began(grant.token(), beganMs);
        grant.onProgress = () -> terms.observe(grant.token(), Clock.now() - beganMs, Clock.now());
        spawn(
            grant.state, grant, handler::handle, (result, ending) -> resign(grant, result, ending));
      }
    }
  }

  private void resign(Grant grant, Result result, Ending ending) {
    Throwable failure = result.failure();
    if (failure != null && result.order() == null && !isFromOutage(failure)) {
      reportToCluster(grant, failure);
    }
    boolean wasLost = grant.end() != null || result.order() != null;
    Outcome outcome = failure == null ? Outcome.SUCCESS : Outcome.FAILURE;
    ending.end(wasLost ? Outcome.STOPPED : outcome, failure);
    if (failure == null || (wasLost && isFromOrder(failure))) {
      terms.clear();
      if (!wasLost && isManaged) {
        fail(
            new CompletionException(
                "the leader's function has returned; make it run until it is interrupted", null));
      } else if (!wasLost) {
        stop();
      }
    } else if (!wasLost && !isFromOutage(failure) && !continuesOnError) {
      fail(new CompletionException("the leader's function has failed", failure));
    } else {
      long pauseMs = terms.failed(failure, result.tookMs(), Clock.now());
      resumesAtMs = Clock.now() + (continuesOnError ? pauseMs : 1000);
      report("the leader of " + name + " has failed, and campaigns again", failure);
      followedToken = grant.token();
      core.threads.tryRun(() -> followSuccessors(grant.token()));
    }
  }

  /** Tells the cluster that the coming resignation is no hand-over. */
  private void reportToCluster(Grant grant, Throwable failure) {
    try {
      Fields note = Fields.of("key", grant.key()).with("progress", Texts.remark(FAILED + failure));
      core.transport.settleOn(grant.state.lease.id, "lock.annotate", note, Clock.now() + REPORT_MS);
    } catch (RuntimeException e) {
      // The note serves only the diagnosis, and must not prevent the resignation.
    }
  }

  /** The other candidates lead first, so their terms show whether the failure persists. */
  private void followSuccessors(long failedToken) {
    Thread.currentThread().setName("holdfast-successors of " + name);
    Fields question = Fields.of("name", params.text("name")).with("limit", 1);
    while (!stopsWithin(LOOK_MS) && followedToken == failedToken && terms.isOpen(Clock.now())) {
      try {
        core.transport.call("lock.inspect", question).objects("holders").forEach(this::observe);
      } catch (HoldfastException e) {
        // The campaign meets the same outage or missing permission, and reports it.
      }
    }
  }

  private void observe(Fields leader) {
    boolean hasProgress = leader.has("progressMs") && !leader.text("progress").startsWith(FAILED);
    long progressAfterMs = hasProgress ? leader.number("sinceMs") - leader.number("progressMs") : 0;
    terms.observe(leader.number("token"), progressAfterMs, Clock.now());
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
