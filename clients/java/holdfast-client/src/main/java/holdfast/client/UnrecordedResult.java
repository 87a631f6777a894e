package holdfast.client;

import static java.lang.System.Logger.Level.WARNING;

/**
 * Reports a result that the client keeps resending. A gateway can reject one request for its size
 * or content while all other requests pass, and the handler's thread would then wait in silence.
 */
final class UnrecordedResult {
  /** A shorter failure is an ordinary restart of a node or a proxy. */
  private static final long PATIENCE_MS = 3000;

  private static final long WARNING_INTERVAL_MS = 60_000;

  private final HoldState state;
  private final Call call;
  private final Runnable checkHeld;
  private final long beganMs = Clock.now();
  private long warnsAtMs = beganMs;
  private boolean hasCheckPassed;

  /** {@code checkHeld} asks the cluster, and throws if the claim has ended. */
  UnrecordedResult(HoldState state, Call call, Runnable checkHeld) {
    this.state = state;
    this.call = call;
    this.checkHeld = checkHeld;
  }

  /** Called before each retry. Throws if the result can no longer be recorded. */
  void failed(HoldfastException failure) {
    long now = Clock.now();
    int status = call.proxyStatus();
    // A rate limit passes, and checks would use it up.
    boolean isSuspect = status != 0 && status != 429 && now >= beganMs + PATIENCE_MS;
    // A proxy also answers during an outage, but then the check fails too.
    boolean isBlocked = isSuspect && hasCheckPassed;
    // A gateway that rejects the request's path also rejects the check. Some proxies answer 404
    // while they have no ready backend.
    boolean isReported = isBlocked || (isSuspect && call.wasRejectedByProxy() && status != 404);
    String message =
        "the result of " + state.name + " is still not recorded; retrying: " + failure.getMessage();
    state.blockedResult = isReported ? failure.withMessage(message) : null;
    if ((isReported || now >= beganMs + state.lease.ttlMs) && now >= warnsAtMs) {
      warnsAtMs = now + WARNING_INTERVAL_MS;
      Threads.LOG.log(WARNING, message);
    }
    hasCheckPassed = isSuspect && check(isBlocked);
  }

  /** Returns whether the cluster has answered. */
  private boolean check(boolean isBlocked) {
    try {
      checkHeld.run();
      return true;
    } catch (LockLostException e) {
      // If a node may have received the result, only a retry can tell whether that ended the claim.
      if (isBlocked && !call.mayHaveReachedNode()) {
        throw e;
      }
      return true;
    } catch (HoldfastException e) {
      return false;
    }
  }
}
