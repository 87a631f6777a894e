package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The conformance scenario about the log of a client that arrives at a different cluster. */
class OtherClusterTest extends ClientFixture {
  private final List<String> messages = new CopyOnWriteArrayList<>();
  private ScriptedStreams first;
  private ScriptedStreams second;
  private Transport transport;

  @BeforeEach
  void start() throws IOException {
    var handler =
        new StreamHandler() {
          @Override
          public synchronized void publish(LogRecord entry) {
            if (entry.getMessage().contains(name)) {
              messages.add(entry.getMessage());
            }
          }
        };
    Logger log = Logger.getLogger("holdfast");
    log.addHandler(handler);
    closedLater(() -> log.removeHandler(handler));
    first = closedLater(new ScriptedStreams());
    second = closedLater(new ScriptedStreams());
    var builder = new HoldfastBuilder(Map.of()).endpoints(first.endpoint(), second.endpoint());
    var core = new Core(builder.settings(), InetAddress::getAllByName);
    closedLater(new Holdfast(core));
    transport = core.transport;
    eventually().until(() -> transport.nodes.count() == 2);
  }

  @Test
  void aMoveToAnotherClusterIsLogged() throws Exception {
    first.clusterId = name + "-a";
    second.clusterId = name + "-b";
    // The client moves again if it has left a node before the node's status arrived.
    eventually()
        .pollInterval(Duration.ofMillis(250))
        .until(
            () -> {
              transport.nodes.failed(transport.nodes.current(), false);
              transport.call("kv.get", Fields.of("key", "a"));
              return !messages.isEmpty();
            });
  }

  @Test
  void onlyAChangeOfTheClusterInUseIsLogged() {
    var homing = new Homing(transport, transport.nodes);
    List<Node> nodes = transport.nodes.all();
    List<String> ids = List.of(name + "-a", name + "-a", "0".repeat(16), name + "-b", name + "-b");
    for (int at = 0; at < ids.size(); at++) {
      first.clusterId = ids.get(at);
      second.clusterId = ids.get(at);
      transport.nodes.moveTo(nodes.get(at % 2));
      homing.inspectUsed(nodes.get(at % 2));
    }
    first.clusterId = name + "-not-in-use";
    second.clusterId = name + "-not-in-use";
    homing.inspectUsed(nodes.get(1));
    assertThat(messages).singleElement().asString().contains(name + "-b instead of " + name + "-a");
  }
}
