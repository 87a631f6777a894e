package holdfast.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;

/** A lease, the time until which it is proven, and its holds. Its monitor also guards the holds. */
final class Lease {
  final String id;
  final long ttlMs;
  final long marginMs;

  /** When the next keep-alive is due. */
  volatile long renewAtMs;

  private final Core core;

  /** Whether the node created the lease for one grant, and ends it with that grant. */
  private final boolean isPrivate;

  private final Set<HoldState> holds = new HashSet<>();

  /** When the last successful keep-alive, or the request that created the lease, was sent. */
  private long stampMs;

  /** The deadlines of the last keep-alive, which can name a claim whose response is still due. */
  private Map<Object, List<Fields>> notices = Map.of();

  private CountDownLatch proof = new CountDownLatch(0);
  private long proofAskedAtMs;
  private boolean isRetired;
  private boolean isLost;
  private volatile String problem = "";

  Lease(Core core, String id, long ttlMs, long stampMs, boolean isPrivate) {
    this.core = core;
    this.id = id;
    this.ttlMs = ttlMs;
    this.marginMs = core.settings.marginFor(ttlMs);
    this.stampMs = stampMs;
    this.renewAtMs = stampMs + ttlMs / 3;
    this.isPrivate = isPrivate;
  }

  /** The earliest time at which the cluster can expire the lease. */
  synchronized long expiresAtMs() {
    return stampMs + Clock.atLeast(ttlMs);
  }

  /** Whether a new holder has enough time for a keep-alive before its deadline. */
  synchronized boolean isFresh() {
    return Clock.now() - stampMs < (ttlMs - marginMs) * 5 / 8;
  }

  /** Whether the lease can take new holds. */
  synchronized boolean isUsable() {
    return !isLost && !isRetired;
  }

  synchronized void add(HoldState hold) {
    holds.add(hold);
    if (isLost) {
      hold.lose(Loss.reported(hold.name, Fields.of("reason", "expired")));
    }
  }

  synchronized void remove(HoldState hold) {
    holds.remove(hold);
    if (holds.isEmpty() && (isPrivate || isRetired)) {
      drop();
    }
  }

  /** Renews the lease only for its known holds, and then revokes it with whatever else it holds. */
  synchronized void retire() {
    isRetired = true;
    if (holds.isEmpty()) {
      drop();
    }
  }

  private void drop() {
    core.renewer.remove(this);
    if (!isPrivate) {
      core.cleanUp(() -> core.transport.revoke(id, Clock.now() + ttlMs));
    }
  }

  /** Asks for a keep-alive now. The latch opens when one has succeeded, or the lease has ended. */
  synchronized CountDownLatch prove() {
    if (!isLost) {
      proofAskedAtMs = Clock.now();
      proof = proof.getCount() == 0 ? new CountDownLatch(1) : proof;
      renewAtMs = proofAskedAtMs;
      core.renewer.wakeFor(this);
    }
    return proof;
  }

  synchronized void renewed(long sentAtMs, List<Fields> deadlines) {
    if (isLost) {
      return;
    }
    Map<Object, List<Fields>> byHold = new HashMap<>();
    for (Fields deadline : deadlines) {
      Object hold = deadline.has("key") ? deadline.text("key") : deadline.map().get("token");
      byHold.computeIfAbsent(hold, unused -> new ArrayList<>()).add(deadline);
    }
    stampMs = sentAtMs;
    notices = byHold;
    problem = "";
    for (HoldState hold : List.copyOf(holds)) {
      hold.renewed(sentAtMs, byHold.getOrDefault(hold.reference, List.of()));
    }
    if (sentAtMs >= proofAskedAtMs) {
      renewAtMs = sentAtMs + ttlMs / 3;
      proof.countDown();
    }
  }

  synchronized void applyLastNotices(HoldState hold) {
    hold.renewed(stampMs, notices.getOrDefault(hold.reference, List.of()));
  }

  void notRenewed(String why, long retryAtMs) {
    problem = why;
    renewAtMs = retryAtMs;
  }

  /** The cluster has reported the end of the lease. */
  void ended(Fields ended) {
    lose(hold -> Loss.reported(hold.name, ended));
  }

  /** The deadline has passed. The lease must now expire, because its holders are told to stop. */
  void unproven() {
    String explanation =
        "its lease could not be renewed in time" + (problem.isEmpty() ? "" : " (" + problem + ")");
    lose(hold -> Loss.of(Loss.Reason.UNPROVEN, hold.name, explanation, Fields.NONE));
  }

  private synchronized void lose(Function<HoldState, Loss> loss) {
    isLost = true;
    core.renewer.remove(this);
    List.copyOf(holds).forEach(hold -> hold.lose(loss.apply(hold)));
    proof.countDown();
  }

  /** A private lease has no other purpose, and its handle may never be closed. */
  void holdLost() {
    if (isPrivate) {
      core.renewer.remove(this);
    }
  }
}
