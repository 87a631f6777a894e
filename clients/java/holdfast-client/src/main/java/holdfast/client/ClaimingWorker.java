package holdfast.client;

/** A worker that claims items or runs on a lease of its own. */
abstract class ClaimingWorker extends BaseWorker {
  /** How long one claim waits. A frozen node is noticed only after this time. */
  private static final long WAIT_MS = 5000;

  /**
   * The response to a claim.
   *
   * @param isUnwanted whether the claim was cancelled, so that its work must be given back
   */
  record Claim(Lease lease, Fields response, long sentAtMs, boolean isUnwanted) {}

  private Lease lease;

  ClaimingWorker(Core core, WorkObserver.Kind kind, String subject, WorkerBuilder settings) {
    super(core, kind, subject, settings);
  }

  /** Called on the worker's thread for each new lease. */
  void leased(Lease fresh) {}

  /** Whether the worker may claim now. A change to false must call {@link #cancelClaim}. */
  boolean mayClaim() {
    return true;
  }

  /** Returns null if the claim has found nothing, or its lease has ended. */
  Claim claim(String operation, Fields params) throws InterruptedException {
    Lease used = lease();
    Fields request = params.with("lease", used.id).with("owner", core.settings.owner());
    try (var call = new Call(core.transport, operation)) {
      try {
        setCancellation(call::cancel);
        if (!mayClaim()) {
          return null;
        }
        Fields response = awaitClaim(call, request.with("waitMs", WAIT_MS));
        failedClaims.clear();
        return new Claim(used, response, call.sentAtMs(), false);
      } catch (HoldfastException e) {
        setCancellation(() -> {});
        if (!e.is("CLOSED") || !call.mayHaveApplied()) {
          throw e;
        }
        // The cancelled claim may have got work, which a retry returns.
        call.resume();
        Fields response =
            call.send(request.with("waitMs", 0), 0, Clock.now() + 2 * Call.PATIENCE_MS);
        return new Claim(used, response, call.sentAtMs(), true);
      } finally {
        setCancellation(() -> {});
      }
    } catch (HoldfastException e) {
      boolean hasEnded = e.is("LEASE_ENDED", "NO_SUCH_LEASE");
      if (hasEnded) {
        used.ended(new Fields(e.details()));
      } else if (e.outcome() == HoldfastException.Outcome.UNKNOWN) {
        used.retire(); // It may hold work that no handler knows about.
      }
      if (hasEnded || e.is("NO_RUN_DUE")) {
        failedClaims.clear();
        return null;
      }
      throw e;
    }
  }

  /** Keeps the request's ID through an outage, so that no claimed work is overlooked. */
  private Fields awaitClaim(Call call, Fields request) throws InterruptedException {
    while (true) {
      try {
        return call.send(
            request, WAIT_MS, Clock.now() + WAIT_MS + Math.max(core.settings.timeoutMs(), 10_000));
      } catch (HoldfastException e) {
        if (!e.isTemporary()) {
          throw e;
        }
        warnRarely("the worker for " + name + " is retrying: " + e.getMessage());
      }
    }
  }

  private Lease lease() throws InterruptedException {
    if (lease == null || !lease.isUsable()) {
      long sentAtMs = Clock.now();
      String id = send("lease.grant", core.settings.lease(ttlMs)).text("lease");
      lease = new Lease(core, id, ttlMs, sentAtMs, false);
      core.renewer.add(lease);
      leased(lease);
    }
    return lease;
  }

  /** Makes a call that stopping the worker cancels. */
  Fields send(String operation, Fields params) throws InterruptedException {
    try (var call = new Call(core.transport, operation)) {
      setCancellation(call::cancel);
      return call.send(params, 0, Clock.now() + core.settings.timeoutMs());
    } finally {
      setCancellation(() -> {});
    }
  }

  /** Returns whether the handler may start. Otherwise, the caller must give the work back. */
  boolean begin(Claim claim, HoldState state) {
    // The lease may have been retired, and therefore revoked, while the claim was waiting.
    boolean isProven =
        !claim.isUnwanted()
            && claim.lease().isUsable()
            && Threads.uninterruptibly(() -> state.awaitProof(this::isStopping));
    return isProven && !isStopping() && state.start() == null;
  }

  /** Gives back work whose handler has not started. */
  void discard(HoldState state, Runnable giveBack) {
    state.endWork();
    running.add(state);
    core.cleanUp(
        () -> {
          try {
            giveBack.run();
          } finally {
            state.finish();
            running.remove(state);
            changed();
          }
        });
  }

  void record(ClaimedHold hold, String operation, Fields params, boolean expectsLoss) {
    try {
      hold.settle(operation, params);
    } catch (HoldfastException e) {
      if (!expectsLoss || !(e instanceof LockLostException || e.is("CLOSED"))) {
        report("the result of " + hold.state.name + " could not be recorded", e);
      }
    }
  }

  /** Runs a check at intervals, for changes that a keep-alive does not report. */
  void poll(HoldState state, long intervalMs, Runnable check) {
    if (!state.isEnding() && !state.isLost()) {
      state.later(
          intervalMs,
          () -> {
            try {
              check.run();
            } catch (HoldfastException e) {
              // A loss has been reported, and the lease's deadline covers an outage.
            }
            poll(state, intervalMs, check);
          });
    }
  }

  /** Whether a handler that was told to stop may have returned early, or failed for that reason. */
  boolean wasInterrupted(HoldState state, Result result) {
    if (result.order() == null) {
      return false;
    }
    // The program may also have set a flag that the handler obeys, even after an earlier order.
    boolean isClosing = result.order().reason() == Loss.Reason.CLOSED || isDrainOver();
    return isClosing || result.failure() != null || state.mayHaveNoticed();
  }

  @Override
  void retireLease() {
    if (lease != null && lease.isUsable()) {
      lease.retire();
    }
  }
}
