package holdfast.client;

import java.io.IOException;
import java.net.UnknownHostException;

/** Where a {@link Call} gets its node and its connection. */
interface Route {
  /** Returns the node for the next attempt. */
  Node node() throws UnknownHostException;

  /** Returns a connection for one request. It may not be connected yet. */
  HttpConnection take(Node node) throws IOException;

  /** Runs the task that closes the connection if its request takes too long. */
  Timer.Alarm atTimeout(long timeMs, Runnable task);

  /** A connection has failed, so connections that have been idle for this long may be dead too. */
  void broke(Node node, long idleMs);

  /** Takes the connection back after its request. */
  void finished(Node node, HttpConnection connection, boolean isReusable);
}
