package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The choice among two voters and a standby, which are stubs that report their status. */
class StandbyTest extends ClientFixture {
  private final class Member {
    final String id;
    final String endpoint;
    volatile boolean isStandby;
    volatile boolean isDown;
    volatile Map<String, Object> rejectsWith;

    Member(String id, boolean isStandby) throws IOException {
      this.id = id;
      this.isStandby = isStandby;
      var server =
          HttpServer.create(
              new InetSocketAddress(InetAddress.getLoopbackAddress(), Ports.reserve()), 0);
      server.createContext("/", this::respond);
      server.start();
      closedLater(() -> server.stop(0));
      endpoint = "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private void respond(HttpExchange exchange) throws IOException {
      try (exchange) {
        if (rejectsWith != null && exchange.getRequestMethod().equals("POST")) {
          Map<String, Object> error =
              Map.of(
                  "code", "UNAVAILABLE",
                  "message", "restored",
                  "outcome", "not-applied",
                  "details", rejectsWith);
          byte[] body = Json.write(Map.of("error", error));
          exchange.getResponseHeaders().add("Retry-After", "1");
          exchange.sendResponseHeaders(503, body.length);
          exchange.getResponseBody().write(body);
          return;
        }
        List<?> members =
            List.of(Map.of("id", id, "standby", isStandby), Map.of("id", "x", "standby", true));
        byte[] body =
            isDown
                ? "down".getBytes(UTF_8)
                : Json.write(Map.of("nodeId", id, "state", "ready", "members", members));
        exchange.sendResponseHeaders(isDown ? 503 : 200, body.length);
        exchange.getResponseBody().write(body);
      }
    }
  }

  private final Member one = new Member("one", false);
  private final Member two = new Member("two", false);
  private final Member far = new Member("far", true);
  private final Core core =
      new Core(
          new HoldfastBuilder(Map.of())
              .endpoints(Stream.of(one, two, far).map(member -> member.endpoint).toList())
              .timeout(PATIENCE)
              .settings(),
          InetAddress::getAllByName);
  private final Nodes nodes = core.transport.nodes;

  StandbyTest() throws IOException {
    closedLater(core::close);
    eventually().until(() -> nodes.count() == 3);
    nodes.moveTo(nodeOf(far));
  }

  private Node nodeOf(Member member) {
    return nodes.all().stream()
        .filter(node -> node.endpoint.toString().equals(member.endpoint))
        .findFirst()
        .orElseThrow();
  }

  private String server() {
    return core.transport.call("cluster.status", Fields.NONE).text("nodeId");
  }

  @Test
  void aClientLeavesTheStandbyAndSkipsItWhileAVoterResponds() throws Exception {
    eventually().until(() -> !server().equals("far"));
    // The order of the nodes is random, and the standby follows one of the two voters.
    for (Member voter : List.of(one, two)) {
      nodes.moveTo(nodeOf(voter));
      nodes.responded();
      nodes.failed(nodeOf(voter), false);
      assertThat(nodes.current()).isSameAs(nodeOf(voter.equals(one) ? two : one));
    }
  }

  /** Returns the error of one attempt at the first voter, which rejects it with these details. */
  private HoldfastException rejection(Map<String, Object> details) {
    nodes.moveTo(nodeOf(one));
    try (var call = new Call(core.transport, "sequence.next")) {
      long untilMs = Clock.now() + PATIENCE.toMillis();
      // A pause that is too long makes the call give up after one attempt.
      one.rejectsWith = new HashMap<>(details);
      one.rejectsWith.put("retryAfterMs", PATIENCE.toMillis());
      return assertThrows(HoldfastException.class, () -> call.send(Fields.NONE, 0, untilMs));
    }
  }

  @Test
  void aHeldSequenceOrAQuietTimeIsNoFailureOfTheNode() throws Exception {
    for (Map<String, Object> details :
        List.<Map<String, Object>>of(
            Map.of("name", "s", "isHeld", true), Map.of("name", "s", "quietForMs", 9000))) {
      assertThat(rejection(details)).hasMessageNotContaining("no node could serve");
      assertThat(nodes.current()).isSameAs(nodeOf(one));
    }
    rejection(Map.of("quietForMs", 9000));
    assertThat(nodes.current()).as("after a node that may be cut off").isNotSameAs(nodeOf(one));
  }

  @Test
  void aClientFollowsATakeover() {
    eventually().until(() -> !server().equals("far"));
    one.isDown = true;
    two.isDown = true;
    far.isStandby = false;
    assertThat(server()).isEqualTo("far");
    new Homing(core.transport, nodes).moveHome();
    assertThat(nodeOf(far).isStandby).isFalse();
  }
}
