package holdfast.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A lease, the time until which it is proven, and its holds. It takes no lock; see {@link Threads}.
 */
final class Lease {
  /** The deadlines of a keep-alive, which can name a claim whose response is still due. */
  private record Notices(long sentAtMs, Map<Object, List<Fields>> byHold) {
    List<Fields> of(HoldState hold) {
      return byHold.getOrDefault(hold.reference, List.of());
    }
  }

  /** The cluster's account of the end, or null and the reason why the lease is in doubt. */
  private record End(Fields reported, String doubt) {}

  /** Each waiter has its own latch, because the waiters of one latch wake each other in turn. */
  private record Proof(long askedAtMs, CountDownLatch latch) {}

  final String id;
  final long ttlMs;
  final long marginMs;

  private final Core core;

  /** Whether the node created the lease for one grant, and ends it with that grant. */
  private final boolean isPrivate;

  private final Set<HoldState> holds =
      new ConcurrentSkipListSet<>(Comparator.comparingLong(hold -> hold.id));
  private final Queue<Proof> proofs = new ConcurrentLinkedQueue<>();
  private final AtomicReference<End> end = new AtomicReference<>();
  private volatile boolean isProofWanted;
  private volatile boolean isRetired;

  // Only the renewer changes the remaining fields.

  /** When the last successful keep-alive, or the request that created the lease, was sent. */
  private volatile long stampMs;

  private volatile long renewAtMs;
  private volatile Notices notices;
  private volatile String problem = "";

  Lease(Core core, String id, long ttlMs, long stampMs, boolean isPrivate) {
    this.core = core;
    this.id = id;
    this.ttlMs = ttlMs;
    this.marginMs = core.settings.marginFor(ttlMs);
    this.stampMs = stampMs;
    this.renewAtMs = stampMs + ttlMs / 3;
    this.notices = new Notices(stampMs, Map.of());
    this.isPrivate = isPrivate;
  }

  /** The earliest time at which the cluster can expire the lease. */
  long expiresAtMs() {
    return stampMs + Clock.atLeast(ttlMs);
  }

  /** Whether a new holder has enough time for a keep-alive before its deadline. */
  boolean isFresh() {
    return Clock.now() - stampMs < (ttlMs - marginMs) * 5 / 8;
  }

  /** Whether the lease can take new holds. Ask after {@link #add}, because it can change. */
  boolean isUsable() {
    return end.get() == null && !isRetired;
  }

  void add(HoldState hold) {
    holds.add(hold);
    // The renewer may apply newer notices meanwhile, and the newest must be applied last.
    Notices applied;
    do {
      applied = notices;
      hold.limits.renewed(applied.sentAtMs, applied.of(hold));
    } while (!applied.equals(notices));
  }

  void remove(HoldState hold) {
    holds.remove(hold);
    if (holds.isEmpty() && (isPrivate || isRetired)) {
      drop();
    }
  }

  /** Renews the lease only for its known holds, and then revokes it with whatever else it holds. */
  void retire() {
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
  CountDownLatch prove() {
    var proof = new Proof(Clock.now(), new CountDownLatch(1));
    proofs.add(proof);
    isProofWanted = true;
    core.renewer.wake();
    if (end.get() != null) {
      openProofs(Clock.NEVER);
    }
    return proof.latch;
  }

  private void openProofs(long askedByMs) {
    for (var all = proofs.iterator(); all.hasNext(); ) {
      Proof proof = all.next();
      if (proof.askedAtMs <= askedByMs) {
        proof.latch.countDown();
        all.remove();
      }
    }
  }

  /** When the next keep-alive is due, unless a proof is wanted. */
  long renewAtMs() {
    return renewAtMs;
  }

  /** Makes the keep-alive due if a proof is wanted. Only the renewer may call this. */
  void scheduleProof() {
    if (isProofWanted) {
      renewAtMs = Math.min(renewAtMs, Clock.now());
      isProofWanted = false;
    }
  }

  void renewed(long sentAtMs, List<Fields> deadlines) {
    if (end.get() != null) {
      core.renewer.remove(this);
      return;
    }
    Map<Object, List<Fields>> byHold = new HashMap<>();
    for (Fields deadline : deadlines) {
      Object hold = deadline.has("key") ? deadline.text("key") : deadline.map().get("token");
      byHold.computeIfAbsent(hold, unused -> new ArrayList<>()).add(deadline);
    }
    var latest = new Notices(sentAtMs, byHold);
    notices = latest;
    for (HoldState hold : holds) {
      hold.renewed(sentAtMs, latest.of(hold));
    }
    // A holder must never see the longer lease without the deadlines that came with it.
    stampMs = sentAtMs;
    problem = "";
    openProofs(sentAtMs);
    renewAtMs = sentAtMs + ttlMs / 3;
  }

  void notRenewed(String why, long retryAtMs) {
    problem = why;
    renewAtMs = retryAtMs;
  }

  /** The cluster has reported the end of the lease. */
  void ended(Fields ended) {
    lose(new End(ended, ""));
  }

  /** The deadline has passed. The lease must now expire, because its holders are told to stop. */
  void unproven() {
    String why = problem;
    String suffix = why.isEmpty() ? "" : " (" + why + ")";
    lose(new End(null, "its lease could not be renewed in time" + suffix));
  }

  private void lose(End cause) {
    end.compareAndSet(null, cause);
    core.renewer.remove(this);
    holds.forEach(hold -> hold.lose(lossOf(hold)));
    openProofs(Clock.NEVER);
  }

  /** Returns null unless the lease is lost. */
  Loss lossOf(HoldState hold) {
    End cause = end.get();
    if (cause == null) {
      return null;
    }
    return cause.reported == null
        ? Loss.of(Loss.Reason.UNPROVEN, hold.name, cause.doubt, Fields.NONE)
        : Loss.reported(hold.name, cause.reported);
  }

  /** A private lease has no other purpose, and its handle may never be closed. */
  void holdLost() {
    if (isPrivate) {
      core.renewer.remove(this);
    }
  }
}
