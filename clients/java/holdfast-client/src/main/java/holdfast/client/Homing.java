package holdfast.client;

import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Moves the client away from a standby, and back to a preferred node. A standby forwards HTTP
 * requests to the other site, so only its status reveals it. The status also reveals a node of
 * another cluster.
 */
final class Homing {
  /** A learner can become a standby while it serves this client. */
  private static final long INSPECT_MS = 60_000;

  private static final long RETRY_MS = 5000;

  private final Transport transport;
  private final Nodes nodes;
  private final AtomicBoolean isMoving = new AtomicBoolean();
  private final AtomicReference<String> clusterId = new AtomicReference<>();

  Homing(Transport transport, Nodes nodes) {
    this.transport = transport;
    this.nodes = nodes;
  }

  /** Finds out in the background whether a node that is in use is a standby. */
  void responded(Node node) {
    long now = Clock.now();
    if (now >= node.inspectAtMs && nodes.count() > 1) {
      node.inspectAtMs = now + INSPECT_MS;
      transport.threads.tryRun(() -> inspectUsed(node));
    }
  }

  /** Inspects a node that has served a request. This blocks. */
  void inspectUsed(Node node) {
    inspect(node);
    noteCluster(node);
    if (node.isStandby) {
      moveHome();
    }
  }

  private void noteCluster(Node node) {
    String id = node.clusterId;
    // A new member reports zeros until it has joined. A late status may come from a former node.
    if (id.matches("0*") || !nodes.isCurrent(node)) {
      return;
    }
    String formerId = clusterId.getAndSet(id);
    if (formerId != null && !formerId.equals(id)) {
      Threads.LOG.log(
          System.Logger.Level.WARNING,
          "the endpoints now belong to a different cluster: "
              + (id + " instead of " + formerId)
              + "; unless the cluster was restored or replaced, run holdfast status with the same"
              + " endpoints");
    }
  }

  /** Moves to a better node if one is ready. This blocks. */
  void moveHome() {
    if (!isMoving.compareAndSet(false, true)) {
      return;
    }
    try {
      Node current = nodes.current();
      if (current.isStandby) {
        inspect(current); // It may have taken over.
      }
      if (current.isStandby || !nodes.isPreferred(current)) {
        nodes.all().stream()
            .filter(node -> node != current && (current.isStandby || nodes.isPreferred(node)))
            .sorted(Comparator.comparing(node -> !nodes.isPreferred(node)))
            .filter(node -> inspect(node) && !node.isStandby)
            .findFirst()
            .ifPresent(nodes::moveTo);
      }
    } catch (UnknownHostException e) {
      // There is no node to move to.
    } finally {
      isMoving.set(false);
    }
  }

  /** Records the node's cluster and whether it is a standby. Returns whether it is ready. */
  private boolean inspect(Node node) {
    try (var call = new Call(transport, "cluster.status")) {
      Fields status =
          Threads.uninterruptibly(
              () -> call.attemptAt(node, Json.write(Map.of()), Call.PATIENCE_MS));
      node.clusterId = status.text("clusterId");
      node.isStandby =
          status.objects("members").stream()
              .anyMatch(one -> one.flag("standby") && one.text("id").equals(status.text("nodeId")));
      return status.text("state").equals("ready");
    } catch (HoldfastException e) {
      node.inspectAtMs = Clock.now() + RETRY_MS;
      return false;
    }
  }
}
