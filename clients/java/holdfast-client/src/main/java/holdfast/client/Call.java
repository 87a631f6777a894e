package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.net.UnknownHostException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;

/**
 * One request, which keeps its ID while an attempt may have been applied, so that a write takes
 * effect at most once. One thread at a time may send it. Any thread may cancel it.
 */
final class Call implements AutoCloseable {
  /** How long a node may take to respond before the request moves to the next node. */
  static final long PATIENCE_MS = 2000;

  private static final int MAX_BODY_BYTES = 2 << 20;

  /** 1 Mbit/s, the slowest link that a large request is given time for. */
  private static final int BYTES_PER_MS = 125;

  /** The operations that can be executed twice. A test compares them with the node's table. */
  static final Pattern READ =
      Pattern.compile(
          "\\w+\\.(get|range|list|inspect|check|leader|status|members|whoami|keepalive|jobs|runs"
              + "|preview|output|groups|tenants|items|explain|find|history|expectations|mutes|releases)"
              + "|(live|activity)\\.\\w+");

  /** A stream changes nothing, so it is retried like a read. */
  static final Set<String> STREAMS = Set.of("watch.start", "election.observe", "partition.observe");

  /** Apart from the reads, the cluster does not deduplicate these operations. */
  static final Pattern SENT_ONCE =
      Pattern.compile("(cluster|auth|user|role|token|namespace)\\.\\w+");

  /** A node can send these errors before it looks for the response to an earlier attempt. */
  private static final Set<String> EARLY_ERRORS =
      Set.of(
          "NOT_AUTHENTICATED",
          "TOO_MANY_LOGINS",
          "UNKNOWN_OPERATION",
          "UNKNOWN_FIELD",
          "INVALID_PARAMETER",
          "FORBIDDEN_HOST",
          "TLS_REQUIRED",
          "NOT_FOUND");

  /** Applying these operations twice is harmless. */
  private static final Set<String> RELEASES = Set.of("lock.release", "lease.revoke");

  private final Transport transport;
  private final Route route;
  private final String operation;
  private final long patienceMs;
  private final boolean isRead;
  private final boolean isSentOnce;
  private final Transport.Lane lane;
  private final Map<String, String> problems = new LinkedHashMap<>();
  private volatile CountDownLatch cancelled = new CountDownLatch(1);
  private volatile HttpConnection connection;
  private String path;
  private Supplier<String> header;

  /** The {@code Authorization} header of the last attempt, or null if it had none. */
  private String authorization;

  /** The header that was valid when the request last got a new ID. */
  private String renumberedWith = "";

  /** The cluster to which the last attempt was sent, or null if it is not known. */
  private String clusterId;

  private String knownLease;
  private boolean concernsItem;
  private boolean mayHaveApplied;
  private boolean mayHaveReachedNode;
  private int proxyStatus;
  private Consumer<HoldfastException> onRetry = failure -> {};
  private int timeouts;
  private long sentAtMs;

  Call(Transport transport, String operation) {
    this(transport, operation, PATIENCE_MS);
  }

  Call(Transport transport, String operation, long patienceMs) {
    this(transport, transport, operation, patienceMs);
  }

  Call(Transport transport, Route route, String operation, long patienceMs) {
    this.route = route;
    this.patienceMs = patienceMs;
    this.transport = transport;
    this.operation = operation;
    this.isRead = READ.matcher(operation).matches() || STREAMS.contains(operation);
    this.isSentOnce = !isRead && SENT_ONCE.matcher(operation).matches();
    this.lane = isRead || isSentOnce ? null : transport.takeLane();
    this.path = nextPath();
    this.header = transport.settings.credentials()::header;
  }

  private String nextPath() {
    return "/v1/" + operation.replace('.', '/') + (lane == null ? "" : lane.nextQuery());
  }

  /**
   * Sends the request until a node gives a final response, or until {@code untilMs}. {@code waitMs}
   * is how long the cluster may hold the request on purpose.
   */
  Fields send(Fields params, long waitMs, long untilMs) throws InterruptedException {
    byte[] body = Json.write(params.map());
    if (body.length > MAX_BODY_BYTES) {
      throw failure("BODY_TOO_LARGE", "the request exceeds 2 MiB; send less data", null);
    }
    long transferMs = body.length / BYTES_PER_MS;
    for (int failures = 1; ; failures++) {
      try {
        Node node = nextNode();
        checkEndpoints(node, untilMs);
        long leftMs = untilMs - Clock.now();
        long timeoutMs = isSentOnce ? leftMs : waitMs + transferMs + patience(patienceMs);
        return attempt(node, body, Math.min(timeoutMs, leftMs));
      } catch (HoldfastException e) {
        if (!e.isTemporary()) {
          throw e;
        }
        if (e.is("NOT_AUTHENTICATED") && lane != null && isTokenValid(untilMs)) {
          leaveStoredDenial(e);
        }
        long pauseMs =
            Math.max(backoff(failures, 1000), new Fields(e.details()).number("retryAfterMs"));
        // An attempt that is cut short would replace the real error with an unknown outcome.
        long neededMs = pauseMs + Math.min(pauseMs, 250);
        if (Clock.now() + neededMs >= untilMs || (isSentOnce && mayHaveApplied)) {
          throw gaveUp(e);
        }
        onRetry.accept(e);
        cancelled.await(pauseMs, MILLISECONDS);
      }
    }
  }

  /** Throws if the request must not go to the node, because the endpoints span several clusters. */
  private void checkEndpoints(Node node, long untilMs) throws InterruptedException {
    // A holder must always be able to finish.
    if (isRead || knownLease != null || RELEASES.contains(operation)) {
      return;
    }
    int timeoutsBefore = timeouts;
    try {
      long timeoutMs = Math.min(patience(patienceMs), untilMs - Clock.now());
      clusterId =
          transport.oneCluster.check(this, node, mayHaveApplied ? clusterId : null, timeoutMs);
    } catch (HoldfastException e) {
      if (e.isTemporary()) {
        transport.nodes.failed(node, timeouts > timeoutsBefore);
      }
      throw e;
    }
  }

  /** Asks the cluster whether it accepts the token of the last attempt. */
  private boolean isTokenValid(long untilMs) throws InterruptedException {
    try (var check = new Call(transport, route, "auth.status", patienceMs)) {
      check.header = () -> authorization;
      check.attempt(Json.write(Map.of()), Math.min(patience(patienceMs), untilMs - Clock.now()));
      return true;
    } catch (HoldfastException e) {
      return false;
    }
  }

  /**
   * Before log format 12, a cluster stores {@code NOT_AUTHENTICATED} like any other response, so a
   * retry with the same ID would receive it forever. Takes a new ID if that is safe, or else
   * throws.
   */
  private void leaveStoredDenial(HoldfastException denial) {
    if (mayHaveApplied && !RELEASES.contains(operation)) {
      throw failure(
          "OUTCOME_UNKNOWN",
          "the current token is valid, but the cluster repeats its rejection of an attempt with an"
              + " earlier token",
          null);
    }
    if (Objects.equals(renumberedWith, authorization)) {
      throw failure(denial.code(), "the request is rejected although the token is valid", denial);
    }
    renumberedWith = authorization;
    path = nextPath();
  }

  /**
   * Marks the request as a write to a hold on the lease. A new, empty cluster reuses keys and
   * tokens, so it must reject the request instead of changing another client's hold.
   */
  void concerns(String lease, Fields params) {
    knownLease = lease;
    concernsItem =
        operation.startsWith("queue.")
            || params.has("item")
            || params.object("heldBy").has("queue");
  }

  /** Calls {@code listener} before each retry. An exception of the listener ends the call. */
  void onRetry(Consumer<HoldfastException> listener) {
    onRetry = listener;
  }

  /** The status of the last response if that response was not a node's, or else 0. */
  int proxyStatus() {
    return proxyStatus;
  }

  /** Whether the last response was a proxy's, with a status from 400 to 499. */
  boolean wasRejectedByProxy() {
    return proxyStatus / 100 == 4;
  }

  /** False if a proxy has rejected every request that was sent, with a status from 400 to 499. */
  boolean mayHaveReachedNode() {
    return mayHaveReachedNode;
  }

  /** Returns or throws what a cluster reports for a hold that it does not know. */
  private Fields forgottenHold() {
    Fields ended = Fields.of("reason", "forgotten");
    if (operation.equals("lock.release")) {
      return Fields.of("released", false).with("ended", ended.map());
    }
    Fields error =
        Fields.of("code", concernsItem ? "NOT_CLAIMED" : "NOT_HELD")
            .with("message", "the cluster does not know the lease")
            .with("details", ended.map());
    throw HoldfastException.of(operation, error, mayHaveApplied, false);
  }

  /** Grows with each timeout, because the nodes may all be slow rather than dead. */
  long patience(long firstMs) {
    return firstMs * Math.min(1 + timeouts / 2, 5);
  }

  /** There is no pause until every node has been tried. */
  long backoff(int failures, long maxMs) {
    int rounds = failures / Math.max(1, transport.nodes.count());
    long limit = Math.min(maxMs, 50L << Math.min(rounds, 8));
    return rounds == 0 ? 0 : ThreadLocalRandom.current().nextLong(limit / 2, limit + 1);
  }

  /** Sends the request once. If the node fails, the next attempt goes to another node. */
  Fields attempt(byte[] body, long timeoutMs) throws InterruptedException {
    return attempt(nextNode(), body, timeoutMs);
  }

  private Node nextNode() throws InterruptedException {
    try {
      return route.node();
    } catch (UnknownHostException e) {
      checkCancelled();
      throw temporary("DNS", e.getMessage(), e);
    }
  }

  private Fields attempt(Node node, byte[] body, long timeoutMs) throws InterruptedException {
    int timeoutsBefore = timeouts;
    try {
      Fields response = attemptAt(node, body, timeoutMs);
      transport.responded(node);
      return response;
    } catch (HoldfastException e) {
      // A rejected sequence number proves that the node has a quorum. A rejected run does not,
      // because a node that is cut off can report the quiet time from its own state.
      if (e.isTemporary() && !(awaitsRecovery(e) && e.details().containsKey("name"))) {
        transport.nodes.failed(node, timeouts > timeoutsBefore);
      } else if (!e.is("CLOSED")) {
        transport.responded(node);
      }
      throw e;
    }
  }

  Fields attemptAt(Node node, byte[] body, long timeoutMs) throws InterruptedException {
    boolean couldHaveApplied = mayHaveApplied;
    boolean couldHaveReachedNode = mayHaveReachedNode;
    proxyStatus = 0;
    HttpResponse response = exchange(node, path, body, timeoutMs);
    return resultOf(node, response, couldHaveApplied, couldHaveReachedNode);
  }

  /** Gets a path that needs no credentials. This does not count as an attempt of the request. */
  HttpResponse get(Node node, String openPath, long timeoutMs) throws InterruptedException {
    return exchange(node, openPath, null, timeoutMs);
  }

  /** Returns the result of a read that an {@link EventStream} has sent, or throws its error. */
  Fields resultOf(Node node, HttpResponse response) {
    return resultOf(node, response, false, false);
  }

  private Fields resultOf(
      Node node, HttpResponse response, boolean couldHaveApplied, boolean couldHaveReachedNode) {
    Object json;
    try {
      json = Json.read(response.body());
    } catch (IOException e) {
      json = null;
    }
    Fields fields = Fields.from(json);
    if (response.status() / 100 == 2 && json instanceof Map) {
      transport.hasSucceeded = true;
      problems.clear();
      return fields;
    }
    Fields error = fields.object("error");
    if (!error.has("code") || !error.has("outcome")) {
      String problem = "HTTP status " + response.status() + " from a proxy or another service";
      proxyStatus = response.status();
      mayHaveReachedNode = couldHaveReachedNode || !wasRejectedByProxy();
      // An acknowledgement with steps has no time limit, so retries would keep its item forever.
      if (response.status() == 413 && knownLease != null && operation.equals("kv.txn")) {
        mayHaveApplied = couldHaveApplied;
        throw failure("BODY_TOO_LARGE", problem + "; send less data, or raise its limit", null);
      }
      if (transport.hasSucceeded || response.status() >= 500 || response.asksToRetry()) {
        throw temporary(node.toString(), problem, null);
      }
      mayHaveApplied = couldHaveApplied;
      problem += "; check the endpoints";
      // Some proxies answer 404 while they have no ready backend.
      throw response.status() == 404
          ? temporary(node.toString(), problem, null)
          : failure("INVALID_REQUEST", node + ": " + problem, null);
    }
    mayHaveApplied = couldHaveApplied || (!isRead && error.text("outcome").equals("unknown"));
    checkNamespace(node, error);
    if (knownLease != null && error.text("code").equals("NO_SUCH_LEASE")) {
      return forgottenHold();
    }
    throw rejection(node, error, response.asksToRetry());
  }

  /**
   * Throws a temporary error if the node is too old to know the path of a namespace. Such a node
   * has done nothing. A newer node reports an unknown operation with another code.
   */
  void checkNamespace(Node node, Fields error) {
    String namespace = node.endpoint.namespace();
    if (!namespace.isEmpty() && error.text("code").equals("NOT_FOUND")) {
      // Behind a TCP load balancer, only a new connection can reach an upgraded node.
      route.broke(node, 0);
      String problem = "the namespace " + namespace + " needs Holdfast 0.13.0 or later";
      throw temporary(node.toString(), problem + "; upgrade the node", null);
    }
  }

  HoldfastException rejection(Node node, Fields error, boolean asksToRetry) {
    String code = error.text("code");
    boolean isTemporary =
        asksToRetry || code.equals("OUTCOME_UNKNOWN") || code.equals("REQUEST_TIMEOUT");
    Credentials credentials = transport.settings.credentials();
    if (code.equals("NOT_AUTHENTICATED") && credentials.canChange()) {
      // The new token of a rotation may become available a few seconds late.
      transport.threads.tryRun(credentials::refresh);
      isTemporary = true;
    }
    if (isTemporary) {
      problems.put(node.toString(), error.text("message"));
    } else if (!EARLY_ERRORS.contains(code)) {
      transport.hasSucceeded =
          true; // An error such as LOCK_HELD also shows that the settings work.
      mayHaveApplied = !isRead && error.text("outcome").equals("unknown");
    }
    return HoldfastException.of(operation, error, mayHaveApplied, isTemporary);
  }

  /** {@code body} is null for {@link #get}. */
  private HttpResponse exchange(Node node, String target, byte[] body, long timeoutMs)
      throws InterruptedException {
    checkCancelled();
    HttpConnection used;
    try {
      // If an idle connection has died, the outcome of a request on it is unknown.
      used = isSentOnce ? new HttpConnection(node.endpoint) : route.take(node);
    } catch (IOException e) {
      throw temporary(node.toString(), e.toString(), e);
    }
    connection = used;
    transport.began(used);
    var hasTimedOut = new AtomicBoolean();
    Timer.Alarm timer =
        route.atTimeout(
            Clock.now() + timeoutMs,
            () -> {
              hasTimedOut.set(true);
              used.close();
            });
    boolean isReusable = false;
    try {
      checkCancelled();
      if (!used.isConnected()) {
        used.connect(node.address, transport.settings.tls());
      }
      HttpResponse response = body == null ? used.get(target) : post(used, target, body);
      isReusable = response.keepsAlive() && used.isOpen();
      return response;
    } catch (IOException e) {
      checkCancelled();
      // A node that has responded on other connections meanwhile is only busy, and new handshakes
      // would add to its load.
      route.broke(node, hasTimedOut.get() ? timeoutMs : 0);
      throw hasTimedOut.get() ? timedOut(node, timeoutMs) : disconnected(node, e);
    } finally {
      connection = null;
      timer.cancel();
      boolean isInTime = !hasTimedOut.get();
      transport.ended(used);
      route.finished(node, used, isReusable && isInTime && !isCancelled());
    }
  }

  private HttpResponse post(HttpConnection used, String target, byte[] body) throws IOException {
    mayHaveApplied = !isRead;
    mayHaveReachedNode = true;
    sentAtMs = Clock.now();
    authorization = header.get();
    return used.post(target, authorization, knownLease, body);
  }

  private void checkCancelled() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException(operation + " was interrupted");
    }
    if (transport.isClosed() || isCancelled()) {
      throw failure("CLOSED", "the client or the worker was closed", null);
    }
  }

  HoldfastException timedOut(Node node, long timeoutMs) {
    return timedOut(node, timeoutMs, "");
  }

  HoldfastException timedOut(Node node, long timeoutMs, String advice) {
    timeouts++;
    return temporary(node.toString(), "no response within " + timeoutMs + " ms" + advice, null);
  }

  HoldfastException disconnected(Node node, IOException cause) {
    String advice =
        cause instanceof SSLException
            ? " (check the endpoint's scheme and host name, HOLDFAST_CACERT and HOLDFAST_CERT)"
            : "";
    return temporary(node.toString(), cause + advice, cause);
  }

  HoldfastException temporary(String where, String problem, Throwable cause) {
    problems.put(where, problem);
    return failure("UNAVAILABLE", where + ": " + problem, cause).asTemporary();
  }

  /** Whether a restored cluster rejects only this request: a held sequence, or the quiet time. */
  private static boolean awaitsRecovery(HoldfastException e) {
    return e.details().containsKey("isHeld") || e.details().containsKey("quietForMs");
  }

  HoldfastException gaveUp(HoldfastException last) {
    if (awaitsRecovery(last)) {
      return last;
    }
    var message = new StringBuilder("no node could serve the request in time");
    problems.forEach(
        (where, problem) -> message.append("; ").append(where).append(": ").append(problem));
    if (transport.settings.isGuessed() && !transport.hasSucceeded) {
      message.append("; start a cluster with `holdfast dev`, or set HOLDFAST_ENDPOINTS");
    }
    return last.withMessage(operation + ": " + message);
  }

  /** Returns an error that the client itself has found. */
  HoldfastException failure(String code, String message, Throwable cause) {
    return new HoldfastException(code, operation + ": " + message, mayHaveApplied, Map.of(), cause);
  }

  /** Whether an attempt has taken effect, or may have. */
  boolean mayHaveApplied() {
    return mayHaveApplied;
  }

  /** When the last attempt was sent. The deadline in its response counts from that time. */
  long sentAtMs() {
    return sentAtMs;
  }

  /** Makes {@link #send} fail with CLOSED. The cluster may still process the request. */
  void cancel() {
    cancelled.countDown();
    HttpConnection used = connection;
    if (used != null) {
      used.close();
    }
  }

  boolean isCancelled() {
    return cancelled.getCount() == 0;
  }

  /** Allows a cancelled request to be sent again, in order to learn what became of it. */
  void resume() {
    cancelled = new CountDownLatch(1);
  }

  @Override
  public void close() {
    if (lane != null) {
      transport.giveBack(lane);
    }
  }
}
