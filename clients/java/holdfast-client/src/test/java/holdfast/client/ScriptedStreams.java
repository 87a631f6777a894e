package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;

/** A node that responds to reads like a healthy cluster, and leaves each stream to the test. */
final class ScriptedStreams implements AutoCloseable {
  /** The request for a stream. JSON is passed with single quotes. */
  record Request(HttpExchange exchange, Fields params, long atMs) {
    long from() {
      return params.number("from");
    }

    String authorization() {
      return exchange.getRequestHeaders().getFirst("Authorization");
    }

    Request accept() throws IOException {
      exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
      exchange.sendResponseHeaders(200, 0);
      return write(": here from now on\n\n");
    }

    void reject(String code, boolean isRetryable) throws IOException {
      if (isRetryable) {
        exchange.getResponseHeaders().set("Retry-After", "1");
      }
      respond(exchange, isRetryable ? 503 : 400, error(code, isRetryable));
    }

    Request write(String text) throws IOException {
      exchange.getResponseBody().write(text.replace('\'', '"').getBytes(UTF_8));
      exchange.getResponseBody().flush();
      return this;
    }

    Request put(long revision, String key) throws IOException {
      return write(
          "id: %d\ndata: {'changes':[{'kind':'put','key':'%s','modRevision':%1$d}]}\n\n"
              .formatted(revision, key));
    }

    Request leader(long revision, String value) throws IOException {
      String leader = value == null ? "" : ",'leader':{'value':'" + value + "'}";
      return write("id: %d\ndata: {'revision':%1$d%s}\n\n".formatted(revision, leader));
    }

    Request reset(long revision) throws IOException {
      return write("id: %d\nevent: reset\ndata: {'revision':%1$d}\n\n".formatted(revision));
    }

    void fail(String code, boolean isRetryable) throws IOException {
      write("event: failure\ndata: " + error(code, isRetryable) + "\n\n").end();
    }

    void end() {
      exchange.close();
    }
  }

  /** The revision of a linearizable read. The status reports 1, like a member that lags. */
  volatile long revision = 10;

  volatile String clusterId = "a";
  final AtomicInteger statusCount = new AtomicInteger();
  volatile boolean keepsAlive = true;
  private final BlockingQueue<Request> requests = new LinkedBlockingQueue<>();
  private final HttpServer server;

  ScriptedStreams() throws IOException {
    var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.reserve());
    server = HttpServer.create(address, 0);
    server.createContext("/", this::handle);
    server.start();
  }

  String endpoint() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  Request next() throws InterruptedException {
    Request request = requests.poll(ClientFixture.PATIENCE.toSeconds(), SECONDS);
    assertThat(request).as("the request for a stream").isNotNull();
    return request;
  }

  private void handle(HttpExchange exchange) throws IOException {
    Fields params = Fields.from(Json.read(exchange.getRequestBody().readAllBytes()));
    String operation = exchange.getRequestURI().getPath().substring(4).replace('/', '.');
    if (Call.STREAMS.contains(operation)) {
      requests.add(new Request(exchange, params, Clock.now()));
      return;
    }
    if (!keepsAlive) {
      exchange.getResponseHeaders().set("Connection", "close");
    }
    if (operation.equals("cluster.status")) {
      respond(exchange, 200, "{'clusterId':'" + clusterId + "','revision':1}");
      statusCount.incrementAndGet();
    } else {
      respond(exchange, 200, "{'revision':" + revision + "}");
    }
  }

  private static String error(String code, boolean isRetryable) {
    return "{'error':{'code':'%s','message':'no','outcome':'not-applied','retryable':%b}}"
        .formatted(code, isRetryable);
  }

  private static void respond(HttpExchange exchange, int status, String json) throws IOException {
    byte[] body = json.replace('\'', '"').getBytes(UTF_8);
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
