package holdfast.client;

import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.locks.LockSupport;

/**
 * Renews all leases of a client, many in each request, on a thread and a connection that do nothing
 * else. It must follow the rule in {@link Threads}.
 */
final class Renewer {
  private static final int MAX_BATCH = 500;
  private static final long RETRY_NANOS = 50_000_000;

  /** The connection is used at least this often while there are leases. */
  private static final long WARM_MS = 20_000;

  private final Transport transport;
  private final OwnConnection connection;
  private final Set<Lease> leases =
      new ConcurrentSkipListSet<>(Comparator.comparing(lease -> lease.id));

  private final Thread thread = Threads.daemons("renewer").newThread(this::run);
  private volatile long wakesAtMs = Clock.NEVER;
  private volatile boolean isStopped;
  private long warmsAtMs;

  Renewer(Transport transport) {
    this.transport = transport;
    this.connection = new OwnConnection(transport);
  }

  void start() {
    thread.start();
  }

  void add(Lease lease) {
    leases.add(lease);
    if (lease.renewAtMs() < wakesAtMs) {
      wake();
    }
  }

  void remove(Lease lease) {
    leases.remove(lease);
  }

  void wake() {
    LockSupport.unpark(thread);
  }

  /** Stops the thread, and returns the leases that were still being renewed. */
  List<Lease> stop() {
    isStopped = true;
    wake();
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
    connection.close();
  }

  private void renewUntilStopped() {
    Call call = null;
    int failures = 0;
    while (!isStopped) {
      Thread.interrupted(); // Only closing the client stops this thread.
      List<Lease> batch = awaitDue();
      if (batch.isEmpty()) {
        continue;
      }
      call = failures == 0 ? newCall("lease.keepalive") : call;
      long ttlMs = shortestTtlMs(batch);
      try {
        renew(call, batch, call.patience(patienceMs(ttlMs)));
        failures = 0;
      } catch (InterruptedException | RuntimeException e) {
        failures++;
        connection.close(); // The next attempt must be free to choose another node.
        boolean isTemporary = e instanceof HoldfastException failure && failure.isTemporary();
        long maxMs = Math.min(ttlMs / 12, 1000);
        long retryAtMs = Clock.now() + (isTemporary ? call.backoff(failures, maxMs / 2) : maxMs);
        batch.forEach(lease -> lease.notRenewed(String.valueOf(e.getMessage()), retryAtMs));
      }
    }
  }

  private Call newCall(String operation) {
    return new Call(transport, connection, operation, Call.PATIENCE_MS);
  }

  private static long shortestTtlMs(List<Lease> some) {
    return some.stream().mapToLong(lease -> lease.ttlMs).min().orElseThrow();
  }

  private static long patienceMs(long ttlMs) {
    return Math.max(250, Math.min(Call.PATIENCE_MS, ttlMs / 8));
  }

  /** Returns no leases after a sleep. Leases that are nearly due join the batch. */
  private List<Lease> awaitDue() {
    wakesAtMs = Clock.NEVER;
    List<Lease> all = List.copyOf(leases);
    all.forEach(Lease::scheduleProof);
    long now = Clock.now();
    long firstMs = all.stream().mapToLong(Lease::renewAtMs).min().orElse(Clock.NEVER);
    if (firstMs <= now) {
      return all.stream()
          .filter(lease -> lease.renewAtMs() <= now + lease.ttlMs / 6)
          .sorted(Comparator.comparingLong(Lease::renewAtMs))
          .limit(MAX_BATCH)
          .toList();
    }
    boolean isCold = !all.isEmpty() && now >= warmsAtMs && !connection.wasUsedWithin(WARM_MS);
    if (isCold && firstMs - now > Call.PATIENCE_MS) {
      warmsAtMs = now + WARM_MS;
      warmUp(patienceMs(shortestTtlMs(all)));
    } else {
      connection.closeIfUnused();
      wakesAtMs = Math.min(firstMs, now + Timer.MAX_SLEEP_MS);
      LockSupport.parkNanos((wakesAtMs - now) * 1_000_000);
    }
    return List.of();
  }

  /**
   * Opens the connection ahead of a keep-alive, or keeps it open. Connecting needs a file
   * descriptor, and a TLS handshake takes locks inside the JDK.
   */
  private void warmUp(long timeoutMs) {
    try {
      newCall("cluster.status").attemptAt(connection.node(), Json.write(Map.of()), timeoutMs);
    } catch (HoldfastException | InterruptedException | UnknownHostException e) {
      connection.close(); // The keep-alive connects again.
    }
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
