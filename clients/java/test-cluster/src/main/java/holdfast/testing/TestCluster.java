package holdfast.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.awaitility.Awaitility.await;

import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.awaitility.core.ConditionTimeoutException;

/** A cluster of real node processes on loopback ports. It does not use the client under test. */
public final class TestCluster implements AutoCloseable {
  /** The password of the user {@code root} in a cluster with access control. */
  public static final String ROOT_PASSWORD = "root password";

  /** Three nodes start within seconds, but can take twenty on a busy machine. */
  static final Duration PATIENCE = Duration.ofSeconds(60);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final Set<TestCluster> open = ConcurrentHashMap.newKeySet();
  private static TestCluster shared;

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(() -> open.forEach(TestCluster::destroy)));
  }

  private enum Security {
    NONE,
    TLS,
    MUTUAL_TLS
  }

  private final Path directory = Unchecked.get(() -> Files.createTempDirectory("holdfast-java-"));
  private final List<TestNode> nodes = new CopyOnWriteArrayList<>();
  private final Map<String, String> credentials = new ConcurrentHashMap<>();
  private volatile Certificates certificates;
  private volatile SSLSocketFactory tlsSockets;
  private volatile boolean isShared;

  private TestCluster() {}

  /** Starts {@code size} nodes with additional flags, and waits until all are ready. */
  public static TestCluster start(int size, String... flags) {
    return launch(size, Security.NONE, flags);
  }

  /** Like {@link #start}, but with TLS and access control. Clients need no certificate. */
  public static TestCluster startTls(int size, String... flags) {
    return launch(size, Security.TLS, flags);
  }

  /** Like {@link #startTls}, but every client must present a certificate. */
  public static TestCluster startMutualTls(int size, String... flags) {
    return launch(size, Security.MUTUAL_TLS, flags);
  }

  /**
   * Returns a single node that runs until the JVM exits. Tests use it concurrently, so they must
   * choose distinct names and must not inject faults. {@link #close} has no effect on it.
   */
  public static synchronized TestCluster shared() {
    if (shared == null) {
      shared = start(1);
      shared.isShared = true;
    }
    return shared;
  }

  private static TestCluster launch(int size, Security security, String... flags) {
    TestCluster cluster = new TestCluster();
    open.add(cluster);
    try {
      boolean isSecure = security != Security.NONE;
      List<String> all = new ArrayList<>(isSecure ? cluster.prepareTls(security) : List.of());
      all.addAll(List.of(flags));
      cluster.startNodes(size, isSecure ? "https" : "http", all);
      cluster.awaitReady();
      if (isSecure) cluster.enableAccessControl();
      return cluster;
    } catch (RuntimeException e) {
      cluster.destroy();
      throw e;
    }
  }

  /** Creates the certificates, and returns the flags that make a node use them. */
  private List<String> prepareTls(Security security) {
    certificates = new Certificates(directory);
    Identity server = certificates.issue("node", KeyFormat.PKCS8_EC);
    Identity root = certificates.issue("root", KeyFormat.PKCS8_EC);
    tlsSockets = certificates.sslContext(root).getSocketFactory();
    credentials.put("HOLDFAST_CACERT", certificates.ca().toString());
    List<String> flags = List.of("--cert-file=" + server.cert(), "--key-file=" + server.key());
    if (security == Security.TLS) return flags;
    credentials.put("HOLDFAST_CERT", root.cert().toString());
    credentials.put("HOLDFAST_KEY", root.key().toString());
    return Programs.concat(flags, "--trusted-ca-file=" + certificates.ca());
  }

  private void startNodes(int size, String scheme, List<String> flags) {
    List<String> peers = Stream.generate(() -> reserveUrl("http")).limit(size).toList();
    String members =
        IntStream.range(0, size)
            .mapToObj(i -> "n" + (i + 1) + "=" + peers.get(i))
            .collect(joining(","));
    for (int i = 0; i < size; i++) {
      String name = "n" + (i + 1);
      String endpoint = reserveUrl(scheme);
      List<String> command =
          Programs.concat(
              Programs.holdfast(),
              "serve",
              "--name=" + name,
              "--data-dir=" + directory.resolve(name),
              "--listen-client-urls=" + endpoint,
              "--listen-peer-urls=" + peers.get(i),
              "--initial-advertise-peer-urls=" + peers.get(i),
              "--initial-cluster=" + members);
      command.addAll(flags);
      nodes.add(new TestNode(this, name, endpoint, command));
    }
    nodes.forEach(TestNode::restart);
  }

  private static String reserveUrl(String scheme) {
    return scheme + "://" + Ports.HOST + ":" + Ports.reserve();
  }

  private void enableAccessControl() {
    post("user.add", "{\"user\":\"root\",\"password\":\"" + ROOT_PASSWORD + "\"}").orThrow();
    post("user.grant", "{\"user\":\"root\",\"role\":\"root\"}").orThrow();
    String token = post("token.create", "{\"user\":\"root\"}").text("token");
    post("auth.configure", "{\"mode\":\"on\"}").orThrow();
    credentials.put("HOLDFAST_AUTH_TOKEN", token);
    for (TestNode node : nodes) {
      until(
          node + " to enforce access control",
          () ->
              Optional.of(node).filter(n -> "on".equals(n.post("auth.status", "{}").get("mode"))));
    }
  }

  public List<TestNode> nodes() {
    return List.copyOf(nodes);
  }

  /** Returns the URLs of all nodes, including killed and frozen nodes. */
  public List<String> endpoints() {
    return nodes.stream().map(TestNode::endpoint).toList();
  }

  /** Returns a directory for temporary files, which {@link #close} deletes. */
  public Path directory() {
    return directory;
  }

  /** Returns the authority that the nodes and clients of a TLS cluster trust. */
  public Certificates certificates() {
    return Objects.requireNonNull(certificates, "this cluster does not use TLS");
  }

  /** Returns a token of the user {@code root}. */
  public String rootToken() {
    return Objects.requireNonNull(
        credentials.get("HOLDFAST_AUTH_TOKEN"), "this cluster has no access control");
  }

  /** Returns the {@code HOLDFAST_*} variables that give a client full access to this cluster. */
  public Map<String, String> environment() {
    Map<String, String> variables = new HashMap<>(credentials);
    variables.put("HOLDFAST_ENDPOINTS", String.join(",", endpoints()));
    return variables;
  }

  /** Waits until every node that is neither killed nor frozen serves requests. */
  public void awaitReady() {
    List<TestNode> running = running();
    until(
        "the nodes to be ready",
        () -> {
          if (running.isEmpty()) throw new IllegalStateException("no node is running\n" + logs());
          for (TestNode node : running) {
            if (!node.isRunning()) throw new IllegalStateException(node + " exited\n" + logs());
            if (send(node, "/readyz", null, PROBE_TIMEOUT).status() != 200) return Optional.empty();
          }
          return Optional.of(running);
        });
  }

  /** Waits until a running node considers itself the leader, and returns that node. */
  public TestNode leader() {
    return until("a leader", () -> running().stream().filter(this::isLeader).findFirst());
  }

  /** Returns the running nodes other than the {@link #leader}. */
  public List<TestNode> followers() {
    TestNode leader = leader();
    return running().stream().filter(node -> !node.equals(leader)).toList();
  }

  private List<TestNode> running() {
    return nodes.stream().filter(TestNode::isRunning).toList();
  }

  private boolean isLeader(TestNode node) {
    try {
      Response status = post(node, "cluster.status", "{}", PROBE_TIMEOUT);
      return status.get("leader") instanceof String id && id.equals(status.get("nodeId"));
    } catch (IOException notListening) {
      return false;
    }
  }

  /**
   * Sends an operation such as {@code "kv.put"} to the first running node, as {@code root} if
   * access control is enabled. An error response is returned, not thrown or retried.
   */
  public Response post(String operation, String json) {
    TestNode node =
        nodes.stream()
            .filter(TestNode::isRunning)
            .findFirst()
            .orElseThrow(() -> new IllegalStateException("no node is running\n" + logs()));
    return node.post(operation, json);
  }

  Response post(TestNode node, String operation, String json, Duration timeout) throws IOException {
    return send(node, "/v1/" + operation.replace('.', '/'), json, timeout);
  }

  /** Uses HttpURLConnection, which also works while a test occupies the common fork-join pool. */
  private Response send(TestNode node, String path, String json, Duration timeout)
      throws IOException {
    var http =
        (HttpURLConnection)
            URI.create(node.endpoint() + path).toURL().openConnection(Proxy.NO_PROXY);
    try {
      if (http instanceof HttpsURLConnection https) https.setSSLSocketFactory(tlsSockets);
      http.setConnectTimeout((int) timeout.toMillis());
      http.setReadTimeout((int) timeout.toMillis());
      http.setRequestProperty("Accept", "application/json");
      // A pooled connection could belong to a process that has since been killed.
      http.setRequestProperty("Connection", "close");
      String token = credentials.get("HOLDFAST_AUTH_TOKEN");
      if (token != null) http.setRequestProperty("Authorization", "Bearer " + token);
      if (json != null) {
        http.setRequestProperty("Content-Type", "application/json");
        http.setDoOutput(true);
        http.getOutputStream().write(json.getBytes(UTF_8));
      }
      int status = http.getResponseCode();
      try (InputStream body = status < 400 ? http.getInputStream() : http.getErrorStream()) {
        return new Response(status, body == null ? "" : new String(body.readAllBytes(), UTF_8));
      }
    } finally {
      http.disconnect();
    }
  }

  /** Runs the {@code holdfast} command with the {@link #environment} until it exits. */
  public Programs.Result cli(String... arguments) {
    return Programs.run(
        Programs.builder(Programs.concat(Programs.holdfast(), arguments), environment()));
  }

  private <T> T until(String what, Callable<Optional<T>> probe) {
    try {
      return await(what)
          .pollInSameThread()
          .dontCatchUncaughtExceptions()
          .pollDelay(Duration.ZERO)
          .pollInterval(Duration.ofMillis(50))
          .atMost(PATIENCE)
          .ignoreExceptionsInstanceOf(IOException.class)
          .until(probe, Optional::isPresent)
          .orElseThrow();
    } catch (ConditionTimeoutException e) {
      throw new IllegalStateException("timed out waiting for " + what + "\n" + logs(), e);
    }
  }

  /** Returns the last lines of each node's log, to explain a failure. */
  public String logs() {
    StringBuilder text = new StringBuilder();
    for (TestNode node : nodes) {
      List<String> lines = node.log().lines().toList();
      text.append(node).append(":\n");
      for (String line : lines.subList(Math.max(0, lines.size() - 8), lines.size())) {
        text.append("  ").append(line).append('\n');
      }
    }
    return text.toString();
  }

  /** Kills the nodes and deletes their files. */
  @Override
  public void close() {
    if (!isShared) destroy();
  }

  private void destroy() {
    if (!open.remove(this)) return;
    nodes.forEach(TestNode::kill);
    Unchecked.run(
        () -> {
          try (Stream<Path> paths = Files.walk(directory)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) Files.delete(path);
          }
        });
  }
}
