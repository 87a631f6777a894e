package holdfast.client;

import java.io.IOException;
import java.net.UnknownHostException;
import java.security.SecureRandom;
import java.util.Comparator;
import java.util.Deque;
import java.util.HexFormat;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentSkipListSet;

/** What the calls of one client share: the nodes, the pooled connections and the request IDs. */
final class Transport implements Route {
  /**
   * A series of request IDs. A lane carries one call at a time, so the cluster stores only one
   * response for it, and a slow call cannot be pushed out of the cluster's memory by other calls.
   */
  static final class Lane {
    private final String client = HexFormat.of().toHexDigits(RANDOM.nextLong());
    private long lastId;

    String nextQuery() {
      lastId++;
      return "?client=" + client + "&id=" + lastId;
    }
  }

  private static final SecureRandom RANDOM = new SecureRandom();
  private static final long MAINTENANCE_MS = 10_000;

  final Settings settings;
  final Threads threads;
  final Nodes nodes;
  final OneCluster oneCluster = new OneCluster(this);

  /** Whether a node has ever accepted a request. Until then, a rejection is a wrong setting. */
  volatile boolean hasSucceeded;

  private final Homing homing;
  private final Deque<Lane> freeLanes = new ConcurrentLinkedDeque<>();
  private final Set<HttpConnection> busy =
      new ConcurrentSkipListSet<>(Comparator.comparingLong(connection -> connection.id));
  private volatile boolean isClosed;

  Transport(Settings settings, Threads threads, Nodes.Resolver resolver) {
    this.settings = settings;
    this.threads = threads;
    this.nodes = new Nodes(settings, threads, resolver);
    this.homing = new Homing(this, nodes);
    threads.runAfter(MAINTENANCE_MS, this::maintain);
  }

  /** Makes a call that does not wait at the cluster. An interrupt fails it with CANCELLED. */
  Fields call(String operation, Fields params) {
    return call(operation, params, 0);
  }

  Fields call(String operation, Fields params, long waitMs) {
    return callOn(null, operation, params, waitMs);
  }

  /** Like {@link #call}, for a request about a hold on the lease. */
  Fields callOn(String lease, String operation, Fields params, long waitMs) {
    try (var call = new Call(this, operation)) {
      call.concerns(lease, params);
      try {
        return call.send(params, waitMs, Clock.now() + waitMs + settings.timeoutMs());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw call.failure("CANCELLED", "the thread was interrupted", e);
      }
    }
  }

  /** Makes a call that gives something up, and must therefore succeed on an interrupted thread. */
  Fields settle(String operation, Fields params, long untilMs) {
    return settleOn(null, operation, params, untilMs);
  }

  /** Like {@link #settle}, for a request about a hold on the lease. */
  Fields settleOn(String lease, String operation, Fields params, long untilMs) {
    try (var call = new Call(this, operation)) {
      call.concerns(lease, params);
      return Threads.uninterruptibly(() -> call.send(params, 0, untilMs));
    }
  }

  /** Revokes a lease that is no longer renewed. Returns false if the lease is left to expire. */
  boolean revoke(String lease, long untilMs) {
    try {
      settle("lease.revoke", Fields.of("lease", lease), untilMs);
      return true;
    } catch (HoldfastException e) {
      Threads.LOG.log(System.Logger.Level.DEBUG, "lease " + lease + " is left to expire", e);
      return e.is("NO_SUCH_LEASE", "LEASE_ENDED");
    }
  }

  Lane takeLane() {
    Lane lane = freeLanes.pollFirst();
    return lane == null ? new Lane() : lane;
  }

  void giveBack(Lane lane) {
    freeLanes.addFirst(lane);
  }

  void began(HttpConnection connection) {
    busy.add(connection);
  }

  void ended(HttpConnection connection) {
    busy.remove(connection);
  }

  /** The node has given a final response, which may be an error. */
  void responded(Node node) {
    nodes.responded();
    homing.responded(node);
  }

  @Override
  public Node node() throws UnknownHostException {
    return nodes.current();
  }

  @Override
  public HttpConnection take(Node node) throws IOException {
    return node.take();
  }

  /** Closing a connection takes locks that the calling thread takes too. */
  @Override
  public Timer.Alarm atTimeout(long timeMs, Runnable task) {
    return threads.onHelperAt(timeMs, task);
  }

  @Override
  public void broke(Node node, long idleMs) {
    node.closeIdle(idleMs);
  }

  @Override
  public void finished(Node node, HttpConnection connection, boolean isReusable) {
    if (isReusable) {
      node.giveBack(connection);
    } else {
      connection.close();
    }
  }

  private void maintain() {
    threads.runAfter(MAINTENANCE_MS, this::maintain);
    threads.run(settings.credentials()::refresh);
    if (settings.tls() instanceof PemFiles files) {
      threads.run(files::refresh);
    }
    nodes.resolveSoon();
    nodes.all().forEach(Node::closeUnused);
    homing.moveHome();
  }

  boolean isClosed() {
    return isClosed;
  }

  void close() {
    isClosed = true;
    busy.forEach(HttpConnection::close);
    nodes.all().forEach(Node::close);
  }
}
