package holdfast.client;

import java.io.IOException;
import java.net.ProtocolException;

/**
 * One stream from one node, and the requests that precede the stream on its connection. The
 * connection is closed if the node stays silent. Any thread may close the stream.
 */
final class EventStream {
  /** A node sends a comment every 15 s. */
  private static final long SILENCE_MS = 20_000;

  private static final long CHECK_EVERY_MS = 500;

  private final Transport transport;
  private final Node node;
  private final Call call;
  private final long untilMs;
  private final long initialAvoidUntilMs;
  private volatile HttpConnection connection;
  private volatile EventReader events;
  private volatile long responseDueMs = Clock.NEVER;
  private volatile boolean hasTimedOut;
  private volatile boolean isClosed;
  private long timeoutMs;
  private boolean isSubscribing;

  /** {@code call} converts the errors. The stream must have started by {@code untilMs}. */
  EventStream(Transport transport, Node node, Call call, long untilMs) {
    this.transport = transport;
    this.node = node;
    this.call = call;
    this.untilMs = untilMs;
    this.initialAvoidUntilMs = node.avoidUntilMs;
    checkLater();
  }

  /** Sends a read. Behind a TCP load balancer, only the same connection reaches the same node. */
  Fields request(String operation, Fields params) throws IOException {
    HttpResponse response = send(operation, params).withBody(connection.input());
    if (!response.keepsAlive()) {
      connection.close();
    }
    return call.resultOf(node, response);
  }

  /** Returns when the node has accepted the stream. */
  void subscribe(String operation, Fields params) throws IOException {
    isSubscribing = true;
    try {
      begin(operation, params);
    } catch (HoldfastException e) {
      if (!e.is("INVALID_REQUEST")) {
        throw e;
      }
      // With TLS, the node can receive the request before it has seen its previous response leave.
      // It then rejects the stream as pipelined.
      connection.close();
      begin(operation, params);
    }
  }

  private void begin(String operation, Fields params) throws IOException {
    HttpResponse.Head head = send(operation, params);
    if (head.status() != 200 || !head.header("content-type").startsWith("text/event-stream")) {
      var unused = call.resultOf(node, head.withBody(connection.input()));
      throw new ProtocolException("the response is not an event stream");
    }
    events = new EventReader(connection.input(), head.isChunked());
  }

  private HttpResponse.Head send(String operation, Fields params) throws IOException {
    timeoutMs = Math.min(untilMs - Clock.now(), call.patience(Call.PATIENCE_MS));
    responseDueMs = Clock.now() + timeoutMs;
    if (connection == null || !connection.isOpen()) {
      connection = new HttpConnection(node.endpoint);
      if (isClosed) {
        connection.close();
      }
      connection.connect(node.address, transport.settings.tls());
    }
    return connection.begin(
        "/v1/" + operation.replace('.', '/'),
        transport.settings.credentials().header(),
        Json.write(params.map()));
  }

  /** Converts the failure of a request. */
  HoldfastException unavailable(IOException cause) {
    if (!hasTimedOut) {
      return call.disconnected(node, cause);
    }
    // The preceding reads have succeeded, so the node is reachable.
    String advice =
        isSubscribing
            ? " (if a proxy is in front of the node, turn off its response buffering)"
            : "";
    return call.timedOut(node, timeoutMs, advice);
  }

  /** Waits for the next message. Throws the error of a {@code failure} event. */
  EventReader.Message read() throws IOException {
    EventReader.Message message = events.read();
    if (message.event().equals("failure") && message.data() != null) {
      Fields error = message.data().object("error");
      throw call.rejection(node, error, error.flag("retryable"));
    }
    return message;
  }

  private void checkLater() {
    transport.threads.onHelperAt(
        Clock.now() + CHECK_EVERY_MS,
        () -> {
          if (isOverdue()) {
            hasTimedOut = true;
            close();
          } else if (!isClosed) {
            checkLater();
          }
        });
  }

  private boolean isOverdue() {
    EventReader reader = events;
    if (reader == null) {
      return Clock.now() >= responseDueMs;
    }
    // A call or a renewal notices a frozen node much sooner than an idle stream can.
    boolean isLeft = node.avoidUntilMs != initialAvoidUntilMs && !transport.nodes.isCurrent(node);
    return reader.silentMs() >= (isLeft || node.isClosed() ? Call.PATIENCE_MS : SILENCE_MS);
  }

  void close() {
    isClosed = true;
    HttpConnection used = connection;
    if (used != null) {
      used.close();
    }
  }
}
