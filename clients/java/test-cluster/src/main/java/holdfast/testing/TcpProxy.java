package holdfast.testing;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** A loopback proxy in front of one node, which injects network faults. */
public final class TcpProxy implements AutoCloseable {
  private volatile URI target;
  private final ServerSocket listener = Ports.listen(Ports.reserve()).orElseThrow();
  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
  private final AtomicReference<String> requestToDrop = new AtomicReference<>();
  private final Map<String, String> rejections = new ConcurrentHashMap<>();
  private final Map<String, Runnable> actions = new ConcurrentHashMap<>();
  private final AtomicInteger droppedResponses = new AtomicInteger();
  private final StringBuilder requests = new StringBuilder();
  private volatile boolean isBlackHole;

  private TcpProxy(URI target) {
    this.target = target;
  }

  /** Starts a proxy that forwards everything to the node. */
  public static TcpProxy to(TestNode node) {
    TcpProxy proxy = new TcpProxy(URI.create(node.endpoint()));
    inBackground(proxy::accept);
    return proxy;
  }

  /** Returns the URL to use instead of the node's. */
  public String endpoint() {
    return target.getScheme() + "://" + Ports.HOST + ":" + listener.getLocalPort();
  }

  /**
   * Forwards the next request for an operation such as {@code "kv.put"}, and closes the connection
   * instead of forwarding the response. This works only for HTTP/1.1 without TLS.
   */
  public void dropNextResponse(String operation) {
    requestToDrop.set(requestLine(operation));
  }

  /** Runs an action while the response to the next request for an operation is on its way. */
  public void beforeNextResponse(String operation, Runnable action) {
    actions.put(requestLine(operation), action);
  }

  /** Returns the number of responses that {@link #dropNextResponse} has dropped. */
  public int droppedResponses() {
    return droppedResponses.get();
  }

  /** Counts the requests for an operation that were forwarded as HTTP/1.1 without TLS. */
  public int requests(String operation) {
    synchronized (requests) {
      return requests.toString().split(requestLine(operation), -1).length - 1;
    }
  }

  /** Returns the counted requests in order, each as its operation, a space and its body. */
  public List<String> requests() {
    synchronized (requests) {
      return Stream.of(requests.toString().split("POST /v1/", -1))
          .skip(1)
          .map(request -> request.replaceFirst("(?s)^(\\w+)/(\\w+).*?\r\n\r\n", "$1.$2 "))
          .toList();
    }
  }

  /**
   * Responds to an operation with an error such as {@code STATE_FULL}, instead of forwarding its
   * requests. Only {@code UNAVAILABLE} asks for a retry. This works only for HTTP/1.1 without TLS.
   */
  public void reject(String operation, String code) {
    rejections.put(operation, code);
  }

  /** Forwards an operation again after {@link #reject}. */
  public void allow(String operation) {
    rejections.remove(operation);
  }

  /**
   * Discards all data on current and new connections, and hides from each side that the other has
   * closed.
   */
  public void blackHole() {
    isBlackHole = true;
    connections.forEach(connection -> connection.isSilent = true);
  }

  /**
   * Forwards new connections again. Connections in the black hole stay silent until {@link #cut}.
   */
  public void heal() {
    isBlackHole = false;
  }

  /** Closes all current connections, and forwards new connections to another node. */
  public void switchTo(TestNode node) {
    target = URI.create(node.endpoint());
    cut();
  }

  /** Closes all current connections. Clients can connect again. */
  public void cut() {
    connections.forEach(Connection::close);
  }

  /** Closes all connections, and refuses new connections. */
  @Override
  public void close() {
    Unchecked.run(listener::close);
    cut();
  }

  private static String requestLine(String operation) {
    return "POST /v1/" + operation.replace('.', '/') + " ";
  }

  /** Returns the response with which to reject a request, or null. */
  private String rejectionOf(String request) {
    String operation = request.replaceFirst("(?s)^POST /v1/(\\w+)/(\\w+).*", "$1.$2");
    String code = rejections.get(operation);
    if (code == null) return null;
    String status = code.equals("UNAVAILABLE") ? "503 Rejected\r\nRetry-After: 1" : "409 Rejected";
    String body =
        "{\"error\":{\"code\":\"%s\",\"message\":\"rejected\",\"outcome\":\"not-applied\"}}"
            .formatted(code);
    return "HTTP/1.1 %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
        .formatted(status, body.length(), body);
  }

  private static void inBackground(Runnable task) {
    Thread thread = new Thread(task, "tcp-proxy");
    thread.setDaemon(true);
    thread.start();
  }

  private void accept() {
    try {
      while (true) {
        Connection connection = new Connection(listener.accept());
        connections.add(connection);
        if (isBlackHole) connection.isSilent = true;
        if (listener.isClosed()) connection.close();
        inBackground(connection::run);
      }
    } catch (IOException closed) {
      cut();
    }
  }

  private final class Connection {
    private final Socket client;
    private final Socket node = new Socket(Proxy.NO_PROXY);
    private volatile boolean isSilent;
    private volatile boolean dropsResponse;
    private volatile Runnable beforeResponse;

    Connection(Socket client) {
      this.client = client;
    }

    void run() {
      if (isSilent) return;
      try {
        client.setTcpNoDelay(true);
        node.setTcpNoDelay(true);
        node.connect(Ports.address(target.getPort()));
      } catch (IOException nodeIsDown) {
        close();
        return;
      }
      inBackground(() -> forward(node, client, false));
      forward(client, node, true);
    }

    private void forward(Socket from, Socket to, boolean isRequest) {
      byte[] buffer = new byte[65_536];
      try {
        InputStream input = from.getInputStream();
        for (int length = input.read(buffer); length >= 0; length = input.read(buffer)) {
          if (isSilent) continue;
          if (isRequest) {
            String data =
                new String(buffer, 0, length, ISO_8859_1).replaceFirst("\\?client=\\S+", "");
            // A test that has seen the request counted can rely on this decision.
            String rejection = rejectionOf(data);
            inspect(data);
            if (rejection != null) {
              from.getOutputStream().write(rejection.getBytes(ISO_8859_1));
              input.transferTo(OutputStream.nullOutputStream());
              break;
            }
          } else if (dropsResponse) {
            droppedResponses.incrementAndGet();
            break;
          } else if (beforeResponse != null) {
            beforeResponse.run();
            beforeResponse = null;
          }
          to.getOutputStream().write(buffer, 0, length);
        }
      } catch (IOException reset) {
        // A reset has the same effect as the end of the stream.
      }
      if (!isSilent) close();
    }

    /** Clients write a request line in one piece, so it arrives in one read. */
    private void inspect(String data) {
      String line = requestToDrop.get();
      if (line != null && data.contains(line) && requestToDrop.compareAndSet(line, null)) {
        dropsResponse = true;
      }
      actions.keySet().stream()
          .filter(data::contains)
          .forEach(found -> beforeResponse = actions.remove(found));
      synchronized (requests) {
        requests.append(data);
      }
    }

    void close() {
      connections.remove(this);
      Unchecked.run(client::close);
      Unchecked.run(node::close);
    }
  }
}
