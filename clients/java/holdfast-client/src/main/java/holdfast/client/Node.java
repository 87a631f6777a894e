package holdfast.client;

import java.io.IOException;
import java.net.InetAddress;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;

/** One address of an endpoint, and the idle connections to that address. */
final class Node {
  /** Load balancers commonly close a connection after a minute without traffic. */
  static final long MAX_IDLE_MS = 25_000;

  final Endpoint endpoint;
  final InetAddress address;

  /** The node has left a request unanswered, and is tried last until this time. */
  volatile long avoidUntilMs;

  /** Whether the node was a standby when it was last inspected. */
  volatile boolean isStandby;

  /** The node's cluster when it was last inspected, or "" before the first inspection. */
  volatile String clusterId = "";

  /**
   * The cluster ID that {@link OneCluster} has obtained since the node's last failure and its last
   * new connection, or null. It is empty if a proxy hides the ID.
   */
  volatile String reportedId;

  /** The first response after this time causes another inspection. */
  volatile long inspectAtMs;

  private final Deque<HttpConnection> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean isClosed;

  Node(Endpoint endpoint, InetAddress address) {
    this.endpoint = endpoint;
    this.address = address;
  }

  /** Returns an idle connection, or a new one that is not connected yet. */
  HttpConnection take() throws IOException {
    for (HttpConnection next = idle.pollFirst(); next != null; next = idle.pollFirst()) {
      if (next.isOpen() && next.idleMs() < MAX_IDLE_MS) {
        return next;
      }
      next.close();
    }
    reportedId = null; // Another process may be listening at the address by now.
    return new HttpConnection(endpoint);
  }

  /** Whether the next request can reuse a connection. */
  boolean hasIdleConnection() {
    HttpConnection next = idle.peekFirst();
    return next != null && next.isOpen() && next.idleMs() < MAX_IDLE_MS;
  }

  void giveBack(HttpConnection connection) {
    idle.addFirst(connection);
    if (isClosed) {
      closeIdle(0);
    }
  }

  /** Closes the idle connections, and each busy connection when its request has finished. */
  void close() {
    isClosed = true;
    closeIdle(0);
  }

  boolean isClosed() {
    return isClosed;
  }

  void closeUnused() {
    closeIdle(MAX_IDLE_MS);
  }

  void closeIdle(long forMs) {
    for (HttpConnection connection : idle) {
      if (connection.idleMs() >= forMs && idle.removeLastOccurrence(connection)) {
        connection.close();
      }
    }
  }

  @Override
  public String toString() {
    String ip = address.getHostAddress();
    return endpoint.host().equals(ip) ? endpoint.toString() : endpoint + " (" + ip + ")";
  }
}
