package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;

/** Renews all leases of a client, many in each request, on a thread that does nothing else. */
final class Renewer {
  private static final int MAX_BATCH = 500;
  private static final long RETRY_NANOS = 50_000_000;

  private record Due(Lease lease, long atMs) {}

  private final Transport transport;

  /** The set takes no lock, for the same reason as the {@link Timer}. */
  private final Set<Lease> leases =
      new ConcurrentSkipListSet<>(Comparator.comparing(lease -> lease.id));

  private final Semaphore wakeUps = new Semaphore(0);
  private volatile long wakesAtMs = Clock.NEVER;
  private volatile boolean isStopped;

  Renewer(Transport transport) {
    this.transport = transport;
  }

  void start() {
    Threads.daemons("renewer").newThread(this::run).start();
  }

  void add(Lease lease) {
    leases.add(lease);
    wakeFor(lease);
  }

  void remove(Lease lease) {
    leases.remove(lease);
  }

  /** Call this after moving a lease's keep-alive forward. */
  void wakeFor(Lease lease) {
    if (lease.renewAtMs < wakesAtMs) {
      wakeUps.release();
    }
  }

  /** Stops the thread, and returns the leases that were still being renewed. */
  List<Lease> stop() {
    isStopped = true;
    wakeUps.release();
    return List.copyOf(leases);
  }

  private void run() {
    while (!isStopped) {
      try {
        renewUntilStopped();
      } catch (Throwable e) {
        // A JVM survives an OutOfMemoryError, and its locks should too.
        LockSupport.parkNanos(RETRY_NANOS);
      }
    }
  }

  private void renewUntilStopped() {
    Call call = null;
    int failures = 0;
    while (!isStopped) {
      List<Lease> batch = Threads.uninterruptibly(this::awaitDue);
      Thread.interrupted(); // Only closing the client stops this thread.
      if (batch.isEmpty()) {
        continue;
      }
      call = failures == 0 ? new Call(transport, "lease.keepalive") : call;
      long ttlMs = batch.stream().mapToLong(lease -> lease.ttlMs).min().orElseThrow();
      try {
        renew(call, batch, call.patience(Math.max(250, Math.min(Call.PATIENCE_MS, ttlMs / 8))));
        failures = 0;
      } catch (InterruptedException | RuntimeException e) {
        failures++;
        boolean isTemporary = e instanceof HoldfastException failure && failure.isTemporary();
        long maxMs = Math.min(ttlMs / 12, 1000);
        long retryAtMs = Clock.now() + (isTemporary ? call.backoff(failures, maxMs / 2) : maxMs);
        batch.forEach(lease -> lease.notRenewed(String.valueOf(e.getMessage()), retryAtMs));
      }
    }
  }

  /** Returns no leases after a sleep. Leases that are nearly due join the batch. */
  private List<Lease> awaitDue() throws InterruptedException {
    wakesAtMs = Clock.NEVER;
    wakeUps.drainPermits();
    List<Due> all = leases.stream().map(lease -> new Due(lease, lease.renewAtMs)).toList();
    long now = Clock.now();
    long firstMs = all.stream().mapToLong(Due::atMs).min().orElse(Clock.NEVER);
    if (firstMs > now && !isStopped) {
      wakesAtMs = Math.min(firstMs, now + Timer.MAX_SLEEP_MS);
      boolean unused = wakeUps.tryAcquire(wakesAtMs - now, MILLISECONDS);
      return List.of();
    }
    return all.stream()
        .filter(due -> due.atMs <= now + due.lease.ttlMs / 6)
        .sorted(Comparator.comparingLong(Due::atMs))
        .limit(MAX_BATCH)
        .map(Due::lease)
        .toList();
  }

  private void renew(Call call, List<Lease> batch, long timeoutMs) throws InterruptedException {
    byte[] body = Json.write(Map.of("leases", batch.stream().map(lease -> lease.id).toList()));
    long sentAtMs = Clock.now();
    Map<String, Fields> results = new HashMap<>();
    call.attempt(body, timeoutMs)
        .objects("leases")
        .forEach(one -> results.put(one.text("lease"), one));
    for (Lease lease : batch) {
      Fields result = results.getOrDefault(lease.id, Fields.NONE);
      if (result.has("remainingMs")) {
        lease.renewed(sentAtMs, result.objects("deadlines"));
      } else if (result.has("ended")) {
        lease.ended(result.object("ended"));
      } else {
        lease.notRenewed("the cluster did not renew it", Clock.now() + lease.ttlMs / 12);
      }
    }
  }
}
