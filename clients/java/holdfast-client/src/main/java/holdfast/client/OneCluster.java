package holdfast.client;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;

/**
 * Holds back the first writes to a cluster, in case another endpoint belongs to a separate cluster.
 * The rule is specified under "Endpoints of separate clusters" in docs/internals/client-rules.md.
 */
final class OneCluster {
  /** How long writes wait for a silent address. */
  private static final long WAIT_MS = 500;

  /** How long a late answer still stops later writes. */
  private static final long LISTEN_MS = 3000;

  /** One round of questions to the other addresses. The monitor of its owner guards it. */
  private static final class Survey {
    final String clusterId;
    final long beganAtMs = Clock.now();
    final CountDownLatch pending;

    /** The nodes that have a leader, by the ID of their cluster. */
    final Map<String, Set<String>> clusters = new TreeMap<>();

    Survey(String clusterId, int questions) {
      this.clusterId = clusterId;
      this.pending = new CountDownLatch(questions);
    }

    void add(String id, Node node) {
      clusters.computeIfAbsent(id, unused -> new TreeSet<>()).add(node.toString());
    }

    boolean differs() {
      return clusters.keySet().stream().anyMatch(id -> !id.equals(clusterId));
    }
  }

  private final Transport transport;

  /** The cluster to which writes are sent without a check. */
  private volatile String checkedId;

  /** If true, writes wait for a whole survey, so that a slow answer cannot pass for a repair. */
  private boolean isSeparate;

  private Survey survey;

  OneCluster(Transport transport) {
    this.transport = transport;
  }

  /**
   * Throws unless {@code call} may send its write to {@code node}. Returns the ID of the node's
   * cluster, or null if the node was not asked.
   *
   * @param earlierId the cluster that may have applied an earlier attempt, or null
   */
  String check(Call call, Node node, String earlierId, long timeoutMs) throws InterruptedException {
    String reportedId = node.reportedId;
    // A node that was replaced while the client had no connection to it has failed no request.
    if (reportedId != null && node.hasIdleConnection() && needsNoSurvey(reportedId, earlierId)) {
      return reportedId;
    }
    List<Node> others = transport.nodes.all().stream().filter(one -> isBeside(one, node)).toList();
    if (others.isEmpty()) {
      return null;
    }
    HttpResponse response = call.get(node, "/version", timeoutMs);
    Fields version = fieldsOf(response);
    // Behind a load balancer, the write could reach an upgraded node of an unchecked cluster.
    call.checkNamespace(node, version.object("error"));
    String id = version.text("clusterId");
    if (response.status() >= 500 || id.matches("0+")) {
      throw call.temporary(node.toString(), "the node does not report its cluster yet", null);
    }
    node.reportedId = id;
    if (needsNoSurvey(id, earlierId)) {
      return id;
    }
    List<?> linked = version.map().get("linkedUrls") instanceof List<?> urls ? urls : List.of();
    Survey awaited =
        surveyFor(id, others.stream().filter(one -> !isLinked(one, node, linked)).toList());
    String clusters = separateClusters(awaited, node);
    if (clusters == null) {
      return id;
    }
    // After a takeover, the client must leave a node of the lost cluster instead of failing.
    if (call.get(node, "/readyz", timeoutMs).status() != 200) {
      throw call.temporary(node.toString(), "the node is not ready", null);
    }
    throw call.failure(
        "SEPARATE_CLUSTERS",
        "the endpoints belong to separate clusters, whose locks do not exclude each other: "
            + clusters
            + "; give all clients the endpoints of only one cluster, or check the nodes'"
            + " --initial-cluster",
        null);
  }

  /** A retry must learn its outcome, but another cluster would take it for a new write. */
  private boolean needsNoSurvey(String id, String earlierId) {
    return id.isEmpty() || id.equals(checkedId) || id.equals(earlierId);
  }

  /** A name's addresses of the other family are those of the same hosts, and often unreachable. */
  private static boolean isBeside(Node other, Node node) {
    boolean isSameFamily = other.address.getClass() == node.address.getClass();
    return other != node && (isSameFamily || !other.endpoint.equals(node.endpoint));
  }

  /** Separate clusters can advertise one name, so the node's own endpoint never counts. */
  private static boolean isLinked(Node other, Node node, List<?> linkedUrls) {
    return !other.endpoint.equals(node.endpoint) && linkedUrls.contains(other.endpoint.origin());
  }

  /** Returns the survey in progress, or starts a survey. */
  private synchronized Survey surveyFor(String id, List<Node> targets) {
    if (survey == null || !survey.clusterId.equals(id) || survey.pending.getCount() == 0) {
      isSeparate = isSeparate && survey.clusterId.equals(id);
      var started = new Survey(id, targets.size());
      survey = started;
      for (Node target : targets) {
        if (!transport.threads.tryRun(() -> ask(target, started))) {
          started.pending.countDown();
        }
      }
    }
    return survey;
  }

  private void ask(Node node, Survey asking) {
    long untilMs = asking.beganAtMs + LISTEN_MS;
    try (var call = new Call(transport, "cluster.status")) {
      String id = fieldsOf(call.get(node, "/version", untilMs - Clock.now())).text("clusterId");
      if (id.equals(asking.clusterId)
          || (!id.matches("0*")
              && call.get(node, "/readyz", untilMs - Clock.now()).status() == 200)) {
        note(asking, id, node);
      }
    } catch (HoldfastException | InterruptedException e) {
      // An address that does not answer counts as no cluster.
    } finally {
      asking.pending.countDown();
    }
  }

  private synchronized void note(Survey asking, String id, Node node) {
    asking.add(id, node);
    if (asking == survey && asking.differs()) {
      isSeparate = true;
      checkedId = null;
    }
  }

  /** Waits for the answers. Returns a list of the clusters, or null if there is only one. */
  private String separateClusters(Survey awaited, Node node) throws InterruptedException {
    long waitMs;
    synchronized (this) {
      waitMs = isSeparate && !awaited.differs() ? LISTEN_MS : WAIT_MS;
    }
    var unused = awaited.pending.await(awaited.beganAtMs + waitMs - Clock.now(), MILLISECONDS);
    synchronized (this) {
      if (!awaited.differs()) {
        isSeparate = false;
        checkedId = awaited.clusterId;
        return null;
      }
      awaited.add(awaited.clusterId, node);
      return awaited.clusters.entrySet().stream()
          .map(one -> one.getKey() + " (" + String.join(", ", one.getValue()) + ")")
          .collect(joining(", "));
    }
  }

  private static Fields fieldsOf(HttpResponse response) {
    try {
      return Fields.from(Json.read(response.body()));
    } catch (IOException e) {
      return Fields.NONE;
    }
  }
}
