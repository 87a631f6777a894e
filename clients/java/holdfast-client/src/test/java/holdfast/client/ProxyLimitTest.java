package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.junit.jupiter.api.Test;

class ProxyLimitTest extends ClientFixture {
  /** Returns a client whose proxy rejects every request without reading a large body. */
  private Core behindProxy() throws IOException {
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(413, -1);
          }
        });
    server.start();
    closedLater(() -> server.stop(0));
    String endpoint = "http://127.0.0.1:" + server.getAddress().getPort();
    Core core = new Core(builder().endpoints(endpoint).settings(), InetAddress::getAllByName);
    closedLater(core::close);
    core.transport.hasSucceeded = true;
    return core;
  }

  @Test
  void aRejectionIsReadEvenIfTheProxyClosesDuringTheUpload() throws IOException {
    Core core = behindProxy();
    // On loopback, a smaller body would fit into the socket's buffers.
    byte[] body = new byte[16 << 20];
    try (var call = new Call(core.transport, "kv.txn")) {
      call.concerns("1", Fields.of("success", ""));
      var error = assertThrows(HoldfastException.class, () -> call.attempt(body, 10_000));
      assertThat(error.code()).isEqualTo("BODY_TOO_LARGE");
    }
  }

  @Test
  void anAcknowledgementThatIsTooLargeForAProxyIsNotRetried() throws IOException {
    Core core = behindProxy();
    long untilMs = Clock.now() + 10_000;
    var error =
        assertThrows(
            HoldfastException.class,
            () -> core.transport.settleOn("1", "kv.txn", Fields.of("success", ""), untilMs));
    assertThat(error.code()).isEqualTo("BODY_TOO_LARGE");
    assertThat(error.outcome()).isEqualTo(HoldfastException.Outcome.NOT_APPLIED);
  }
}
