package holdfast.client;

import java.io.IOException;
import java.net.UnknownHostException;

/**
 * The renewer's connection, which no other thread uses. It stays with its node while that node
 * responds, even if a burst of other calls times out there and moves on.
 */
final class OwnConnection implements Route {
  private final Transport transport;
  private Node node;
  private HttpConnection connection;

  OwnConnection(Transport transport) {
    this.transport = transport;
  }

  /** Whether the connection is open, and was used within the given time. */
  boolean wasUsedWithin(long ms) {
    return connection != null && connection.isOpen() && connection.idleMs() < ms;
  }

  void closeIfUnused() {
    if (!wasUsedWithin(Node.MAX_IDLE_MS)) {
      close();
    }
  }

  void close() {
    if (connection != null) {
      connection.close();
      connection = null;
    }
  }

  @Override
  public Node node() throws UnknownHostException {
    Node common = transport.nodes.current();
    closeIfUnused();
    if (connection == null || node.isClosed() || transport.nodes.isBetter(common, node)) {
      close();
      node = common;
    }
    return node;
  }

  @Override
  public HttpConnection take(Node chosen) throws IOException {
    if (connection == null) {
      connection = new HttpConnection(chosen.endpoint);
    }
    return connection;
  }

  /** The timer may close this connection, because no application thread takes its locks. */
  @Override
  public Timer.Alarm atTimeout(long timeMs, Runnable task) {
    return transport.threads.at(timeMs, task);
  }

  @Override
  public void broke(Node failed, long idleMs) {}

  @Override
  public void finished(Node used, HttpConnection finished, boolean isReusable) {
    if (!isReusable) {
      close();
    }
  }
}
