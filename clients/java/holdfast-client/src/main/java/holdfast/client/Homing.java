package holdfast.client;

import java.net.UnknownHostException;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Moves the client away from a standby, and back to a preferred node. A standby forwards HTTP
 * requests to the other site, so only its status reveals it.
 */
final class Homing {
  /** A learner can become a standby while it serves this client. */
  private static final long INSPECT_MS = 60_000;

  private static final long RETRY_MS = 5000;

  private final Transport transport;
  private final Nodes nodes;
  private final AtomicBoolean isMoving = new AtomicBoolean();

  Homing(Transport transport, Nodes nodes) {
    this.transport = transport;
    this.nodes = nodes;
  }

  /** Finds out in the background whether a node that is in use is a standby. */
  void responded(Node node) {
    long now = Clock.now();
    if (now >= node.inspectAtMs && nodes.count() > 1) {
      node.inspectAtMs = now + INSPECT_MS;
      transport.threads.tryRun(
          () -> {
            inspect(node);
            if (node.isStandby) {
              moveHome();
            }
          });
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

  /** Records whether the node is a standby, and returns whether it is ready. */
  private boolean inspect(Node node) {
    try (var call = new Call(transport, "cluster.status")) {
      Fields status =
          Threads.uninterruptibly(
              () -> call.attemptAt(node, Json.write(Map.of()), Call.PATIENCE_MS));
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
