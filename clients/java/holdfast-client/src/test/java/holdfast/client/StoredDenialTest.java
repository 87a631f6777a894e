package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import holdfast.client.HoldfastException.Outcome;
import holdfast.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Before log format 12, a cluster stores NOT_AUTHENTICATED for a write behind a revocation. */
class StoredDenialTest extends ClientFixture {
  private static final String DENIAL =
      "{\"error\":{\"code\":\"NOT_AUTHENTICATED\",\"message\":\"no\",\"outcome\":\"not-applied\"}}";

  /** The query of each write, which contains its ID. */
  private final List<String> writes = new CopyOnWriteArrayList<>();

  private final Set<String> storedDenials = new HashSet<>();
  private final AtomicInteger validToken = new AtomicInteger(1);
  private volatile int clientsToken = 1;

  /** How many further writes with the valid token are overtaken by its revocation. */
  private final AtomicInteger revocations = new AtomicInteger();

  private volatile boolean storesDenials = true;
  private volatile boolean losesResponse;
  private volatile boolean rejectsAllWrites;

  /** How many rejections pass before the client can obtain the valid token. */
  private final AtomicInteger lateFor = new AtomicInteger();

  private volatile Runnable afterRejection = () -> {};
  private HoldfastBuilder builder;
  private Holdfast hf;

  @BeforeEach
  void startNode() throws IOException {
    int port = Ports.reserve();
    var node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    node.createContext("/", this::serve);
    node.start();
    closedLater(() -> node.stop(0));
    builder =
        new HoldfastBuilder(Map.of())
            .endpoints("http://127.0.0.1:" + port)
            .timeout(PATIENCE)
            .tokenSupplier(() -> "t" + clientsToken);
    hf = connect(builder);
  }

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      exchange.getRequestBody().readAllBytes();
      boolean isAccepted = accepts(exchange);
      if (losesResponse) {
        losesResponse = false;
        return;
      }
      if (!isAccepted && lateFor.getAndDecrement() <= 0) {
        clientsToken = validToken.get();
        afterRejection.run();
      }
      byte[] body = (isAccepted ? "{}" : DENIAL).getBytes(UTF_8);
      exchange.sendResponseHeaders(isAccepted ? 200 : 401, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private boolean accepts(HttpExchange exchange) {
    String id = exchange.getRequestURI().getQuery();
    boolean isValid =
        ("Bearer t" + validToken.get())
            .equals(exchange.getRequestHeaders().getFirst("Authorization"));
    if (id == null) {
      return isValid;
    }
    writes.add(id);
    if (!isValid || rejectsAllWrites || storedDenials.contains(id)) {
      return false;
    }
    if (revocations.get() == 0) {
      return true;
    }
    revocations.decrementAndGet();
    validToken.incrementAndGet();
    if (storesDenials) {
      storedDenials.add(id);
    }
    return false;
  }

  private void push() {
    hf.call("queue.push", Map.of("name", name, "value", "1"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aWriteThatHadNoEffectGetsANewIdForEachRotation(int rotations) {
    revocations.set(rotations);
    push();
    assertThat(Set.copyOf(writes)).hasSize(rotations + 1);
  }

  @Test
  void aWriteThatMayHaveBeenAppliedKeepsItsIdAndFails() {
    revocations.set(1);
    losesResponse = true;
    assertThat(assertFails("OUTCOME_UNKNOWN", Outcome.UNKNOWN, this::push))
        .hasMessageContaining("the current token is valid")
        .matches(BaseWorker::isWorthRetrying)
        .matches(failure -> !failure.isTemporary());
    assertThat(Set.copyOf(writes)).hasSize(1);
  }

  @Test
  void anUnlimitedWaitFails() {
    push();
    revocations.set(1);
    losesResponse = true;
    assertThat(inBackground(hf.lock(name)::acquire).failure())
        .hasMessageContaining("the current token is valid");
  }

  @ParameterizedTest
  @ValueSource(strings = {"lock.release", "lease.revoke"})
  void aReleaseAlwaysGetsANewId(String operation) {
    revocations.set(1);
    losesResponse = true;
    hf.call(operation, Map.of());
    assertThat(Set.copyOf(writes)).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void aWriteWaitsForALateTokenIfItsRejectionIsNotStored(int rejections) {
    revocations.set(1);
    losesResponse = true;
    storesDenials = false;
    lateFor.set(rejections);
    push();
    assertThat(Set.copyOf(writes)).hasSize(1);
  }

  @Test
  void theCheckUsesTheTokenOfTheRejectedAttempt() throws Exception {
    Core core = new Core(builder.settings(), InetAddress::getAllByName);
    closedLater(core::close);
    revocations.set(1);
    losesResponse = true;
    storesDenials = false;
    afterRejection = core.settings.credentials()::refresh;
    core.transport.call("queue.push", Fields.NONE);
    assertThat(writes).hasSize(3).containsOnly(writes.get(0));
  }

  @Test
  void aWriteFailsIfANewIdDoesNotHelp() {
    rejectsAllWrites = true;
    assertFails("NOT_AUTHENTICATED", Outcome.NOT_APPLIED, this::push);
    assertThat(writes).hasSize(2);
  }
}
