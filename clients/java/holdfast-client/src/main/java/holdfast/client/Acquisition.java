package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.client.Withdrawals.Withdrawal;
import java.util.concurrent.CountDownLatch;

/** One wait for a lock or a leadership. The node creates a lease for the grant. */
final class Acquisition {
  private static final long MAX_POLL_MS = 5000;
  private static final long MIN_POLL_MS = 10;
  private static final long WARNING_INTERVAL_MS = 60_000;

  /** How long after the end of a wait the node may still report the timeout itself. */
  private static final long LAST_POLL_MS = 250;

  /** Opens when the caller has the grant, or the request is being withdrawn. */
  final CountDownLatch done = new CountDownLatch(1);

  /**
   * Opens when the withdrawal that holds the request back has ended, or the acquisition is
   * cancelled.
   */
  private final CountDownLatch admitted = new CountDownLatch(1);

  private final Core core;
  private final String operation;
  private final Fields lock;
  private final Fields params;
  private final long ttlMs;
  private final long waitUntilMs;
  private final boolean isInterruptible;
  private Call current;
  private volatile boolean isCancelled;
  private boolean hasWaited;

  /** True from giving up a request that may be granted until the cluster confirms its end. */
  volatile boolean isWithdrawing;

  /** The lease of the current request, once a response has named it. */
  private String leaseId;

  Acquisition(
      Core core,
      String operation,
      Fields params,
      long ttlMs,
      long waitMs,
      boolean isInterruptible) {
    this.core = core;
    this.operation = operation;
    this.lock = params;
    this.params = params.plus(core.settings.lease(ttlMs));
    this.ttlMs = ttlMs;
    this.waitUntilMs = waitMs > Integer.MAX_VALUE ? Clock.NEVER : Clock.now() + waitMs;
    this.isInterruptible = isInterruptible;
  }

  /** Returns a hold whose deadlines are being watched. */
  HoldState run() throws InterruptedException {
    try {
      core.register(this);
      if (isLock() && waitUntilMs == Clock.NEVER) {
        core.threadHolds.checkUnlimitedWait(lock);
      }
      long untilMs = deadlineMs();
      awaitAdmission(untilMs);
      for (; ; untilMs = deadlineMs()) {
        HoldState hold = request(untilMs);
        if (hold != null) {
          return hold;
        }
      }
    } finally {
      core.unregister(this);
      done.countDown();
    }
  }

  /** If a node freezes during the last poll, another node must have time to respond. */
  private long deadlineMs() {
    return Math.max(waitUntilMs + 2 * Call.PATIENCE_MS, Clock.now() + core.settings.timeoutMs());
  }

  private void awaitAdmission(long untilMs) throws InterruptedException {
    Withdrawal earlier = core.withdrawals.follow(admitted);
    if (earlier == null) {
      return;
    }
    try {
      if (!blocking(() -> admitted.await(untilMs - Clock.now(), MILLISECONDS))) {
        String message = ": no node has answered an earlier request in time; try again later";
        throw HoldfastException.local("UNAVAILABLE", operation + message).asTemporary();
      }
    } finally {
      core.withdrawals.unfollow(earlier);
    }
  }

  String name() {
    return lock.text("name");
  }

  private boolean isLock() {
    return operation.equals("lock.acquire");
  }

  /** Another thread may still release the grant, so this is no error. */
  private void warnIfBehindOwnGrant() {
    String name = name();
    if (isLock()
        && Clock.now() >= core.selfWaitQuietUntilMs
        && core.countOwnGrants(name) >= Math.max(1, lock.number("permits"))) {
      core.selfWaitQuietUntilMs = Clock.now() + WARNING_INTERVAL_MS;
      Threads.LOG.log(
          WARNING,
          "this thread waits for "
              + name
              + " behind its own grant; unless another thread releases that grant, release it"
              + " first, or use asJdkLock() in the same mode for both calls",
          new Throwable("the waiting thread"));
    }
  }

  synchronized void cancel() {
    isCancelled = true;
    admitted.countDown();
    if (current != null) {
      current.cancel();
    }
  }

  private synchronized void setCurrent(Call call) {
    current = call;
    if (isCancelled) {
      cancel();
    }
  }

  /** Returns null if the request's lease has expired, so that another request is needed. */
  private HoldState request(long untilMs) throws InterruptedException {
    long sentAtMs = Clock.now();
    long waitMs = waitUntilMs == Clock.NEVER ? -1 : Math.max(0, waitUntilMs - sentAtMs);
    long pollMs = Math.min(ttlMs / 4, MAX_POLL_MS);
    Fields request = params.with("waitMs", waitMs);
    // A request that has not reached another node within its TTL loses its place.
    var call = new Call(core.transport, operation, Math.min(Call.PATIENCE_MS, ttlMs / 4));
    leaseId = null;
    setCurrent(call);
    Fields response;
    try {
      do {
        // An unlimited wait survives any outage, but not settings that have never worked.
        boolean isKnownToWork = core.transport.hasSucceeded || waitMs >= 0;
        long limitMs = isKnownToWork ? untilMs : sentAtMs + pollMs + core.settings.timeoutMs();
        long heldMs = Math.min(pollMs, Math.max(0, waitUntilMs - Clock.now()) + LAST_POLL_MS);
        Fields poll = request.with("pollMs", waitMs == 0 ? null : heldMs);
        response = blocking(() -> call.send(poll, heldMs, limitMs));
        leaseId = response.text("lease");
        if (response.flag("waiting") && !hasWaited) {
          hasWaited = true;
          warnIfBehindOwnGrant();
        }
      } while (response.flag("waiting") && Clock.now() < waitUntilMs);
      if (response.flag("waiting")) {
        // The cluster's wait began late, because the first attempt did not reach it.
        String message = operation + ": " + params.text("name") + " was not granted in time";
        throw new LockHeldException("WAIT_TIMEOUT", message, Fields.NONE);
      }
    } catch (InterruptedException | RuntimeException e) {
      setCurrent(null);
      withdraw(call, request, e instanceof InterruptedException || e instanceof LockHeldException);
      if (e instanceof HoldfastException failure && hasExpired(failure)) {
        return null;
      }
      throw e;
    }
    setCurrent(null);
    call.close();
    return accept(
        response,
        sentAtMs,
        call.sentAtMs(),
        Math.max(untilMs, Clock.now() + core.settings.timeoutMs()));
  }

  private static boolean hasExpired(HoldfastException e) {
    boolean isExpired = "expired".equals(e.details().get("reason"));
    return e.is("LEASE_ENDED", "NO_SUCH_LEASE") || (e.is("NOT_HELD") && isExpired);
  }

  private <T> T blocking(Threads.Interruptible<T> work) throws InterruptedException {
    return isInterruptible ? work.get() : Threads.uninterruptibly(work);
  }

  /** The lease counts from the first attempt, and a time limit from the last. */
  private HoldState accept(Fields grant, long firstSentAtMs, long sentAtMs, long untilMs)
      throws InterruptedException {
    var lease = new Lease(core, leaseId, ttlMs, firstSentAtMs, true);
    var hold =
        new HoldState(
            core,
            lease,
            params.text("name"),
            grant.text("key"),
            grant.number("token"),
            grant,
            sentAtMs);
    hold.requester = isLock() ? Thread.currentThread() : null;
    core.renewer.add(lease);
    boolean isAccepted = false;
    try {
      if (!blocking(() -> hold.awaitProof(() -> isCancelled || Clock.now() >= untilMs))) {
        throw isCancelled
            ? HoldfastException.local("CLOSED", "the client or the worker was closed")
            : HoldfastException.local(
                    "UNAVAILABLE", operation + ": the grant could not be confirmed in time")
                .asTemporary();
      }
      Loss loss = hold.start();
      if (loss == null) {
        isAccepted = true;
        return hold;
      } else if (loss.reason() == Loss.Reason.CLOSED) {
        throw HoldfastException.local("CLOSED", "the client is closed");
      } else if (lease.isUsable()) {
        throw new LockLostException(loss, null);
      }
      return null;
    } finally {
      if (!isAccepted) {
        hold.endWork();
        hold.finish();
        isWithdrawing = true;
        awaitBriefly(core.cleanUp(() -> revoke(lease.id, Clock.now() + ttlMs)));
      }
    }
  }

  /** Removes a request that may still be queued or granted. Its lease would expire otherwise. */
  private void withdraw(Call call, Fields request, boolean waits) {
    if (!call.mayHaveApplied()) {
      call.close();
      return;
    }
    isWithdrawing = true;
    String known = leaseId;
    CountDownLatch withdrawn;
    Withdrawal withdrawal = core.withdrawals.begin();
    try {
      withdrawn = core.cleanUp(() -> revokeRequest(call, request, known, withdrawal));
    } catch (OutOfMemoryError noThread) {
      core.withdrawals.end(withdrawal);
      throw noThread;
    }
    if (waits) {
      awaitBriefly(withdrawn);
    }
  }

  private void revokeRequest(Call call, Fields request, String knownLease, Withdrawal withdrawal) {
    long untilMs = Clock.now() + ttlMs;
    try (call) {
      call.resume();
      Fields poll = request.number("waitMs") == 0 ? request : request.with("pollMs", MIN_POLL_MS);
      String lease =
          knownLease != null
              ? knownLease
              : Threads.uninterruptibly(() -> call.send(poll, 0, untilMs)).text("lease");
      revoke(lease, untilMs);
    } catch (HoldfastException e) {
      // The request has ended, or will end with its lease.
      isWithdrawing = !(e instanceof LockHeldException || hasExpired(e));
    } finally {
      core.withdrawals.end(withdrawal);
    }
  }

  private void revoke(String lease, long untilMs) {
    isWithdrawing = !core.transport.revoke(lease, untilMs);
  }

  /** The caller's next request should not find the withdrawn one in the queue. */
  private static void awaitBriefly(CountDownLatch cleanup) {
    Threads.await(cleanup, Clock.now() + 500);
  }
}
