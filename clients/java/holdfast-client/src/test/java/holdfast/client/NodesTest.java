package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.HoldfastException.Outcome;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import holdfast.testing.TestNode;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class NodesTest extends ClientFixture {
  private static TestCluster cluster;

  @BeforeAll
  static void start() {
    cluster = TestCluster.start(1, "--allowed-hosts=holdfast_1,cluster.test,hanging.test");
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Override
  TestCluster cluster() {
    return cluster;
  }

  private static int port() {
    return URI.create(cluster.endpoints().get(0)).getPort();
  }

  private static InetAddress loopback(int last) throws UnknownHostException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) last});
  }

  private HoldfastBuilder named(String... hosts) {
    return builder()
        .endpoints(Stream.of(hosts).map(host -> host + ":" + port()).toList())
        .resolver(host -> new InetAddress[] {loopback(1)});
  }

  @Test
  void aHostCanContainAnUnderscore() {
    assertThat(connect(named("HOLDFAST_1")).sequence(name).next()).isOne();
  }

  @Test
  void aHostThatTheNodeRejectsIsNotRetried() {
    assertFails(
        "FORBIDDEN_HOST", Outcome.NOT_APPLIED, connect(named("other.test")).sequence(name)::next);
  }

  @Test
  void aFrozenAddressOfANameIsLeftForAnotherAddress() throws Exception {
    // Like a frozen process, this socket completes connections and never responds.
    InetAddress frozen = closedLater(new ServerSocket(port(), 50, loopback(2))).getInetAddress();
    var core =
        new Core(named("cluster.test").settings(), host -> new InetAddress[] {frozen, loopback(1)});
    Holdfast hf = closedLater(new Holdfast(core));
    Nodes nodes = core.transport.nodes;
    eventually().until(() -> nodes.count() == 2);
    nodes.all().stream().filter(node -> node.address.equals(frozen)).forEach(nodes::moveTo);
    assertThat(hf.sequence(name).next()).isOne();
    assertThat(nodes.current().address).isEqualTo(loopback(1));
  }

  @Test
  void aHangingLookupDelaysNeitherOtherEndpointsNorKnownAddresses() throws Exception {
    TcpProxy proxy = proxy();
    var lookups = new AtomicInteger();
    var end = new Semaphore(0);
    closedLater(() -> end.release(100));
    Nodes.Resolver resolver =
        host -> {
          if (host.equals("hanging.test") || lookups.incrementAndGet() > 1) {
            end.acquireUninterruptibly();
          }
          return new InetAddress[] {loopback(1)};
        };
    String port = ":" + URI.create(proxy.endpoint()).getPort();
    Holdfast hf =
        connect(
            builder().endpoints("hanging.test" + port, "cluster.test" + port).resolver(resolver));
    eventually()
        .until(
            () -> {
              proxy.cut();
              return hf.kv().get(name).isEmpty() && lookups.get() > 1;
            });
    proxy.cut();
    assertThat(hf.sequence(name).next()).isOne();
  }

  @Test
  void aNameThatCannotBeResolvedYetIsLookedUpAgain() throws Exception {
    var exists = new AtomicBoolean();
    Nodes.Resolver resolver =
        host -> {
          if (!exists.get()) {
            throw new UnknownHostException(host);
          }
          return new InetAddress[] {loopback(1)};
        };
    Holdfast impatient = connect(named("cluster.test").resolver(resolver).timeout(ofMillis(1)));
    eventually()
        .untilAsserted(
            () ->
                assertThatThrownBy(impatient.sequence(name)::next)
                    .hasMessageContaining("cannot resolve cluster.test"));
    Holdfast hf = connect(named("cluster.test").resolver(resolver));
    exists.set(true);
    assertThat(hf.sequence(name).next()).isOne();
  }

  @Test
  void aBusyConnectionToAnAddressThatHasDisappearedIsClosedAfterItsRequest() throws Exception {
    var last = new AtomicInteger(1);
    var core =
        new Core(
            named("cluster.test").settings(), host -> new InetAddress[] {loopback(last.get())});
    closedLater(core::close);
    Nodes nodes = core.transport.nodes;
    eventually().until(() -> nodes.count() == 1);
    Node former = nodes.current();
    HttpConnection busy = former.take();
    last.set(2);
    eventually()
        .until(
            () -> {
              nodes.resolveSoon();
              return !nodes.all().contains(former);
            });
    core.transport.finished(former, busy, true);
    assertThat(busy.isOpen()).isFalse();
  }

  @Test
  void aSlowKeepAliveCountsFromWhenItWasSent() throws Exception {
    TcpProxy proxy = proxy();
    TestNode node = cluster.nodes().get(0);
    Lease lease = ((Grant) clientBehind(proxy).lock(name).ttl(ofMinutes(10)).acquire()).state.lease;
    // On a busy machine, the keep-alive can time out and be sent again after the thaw.
    eventually()
        .untilAsserted(
            () -> {
              int before = proxy.requests("lease.keepalive");
              node.freeze();
              CountDownLatch proof = lease.prove();
              eventually().until(() -> proxy.requests("lease.keepalive") > before);
              long sentByMs = Clock.now();
              eventually().until(() -> Clock.now() > sentByMs);
              node.thaw();
              await(proof);
              assertThat(lease.expiresAtMs()).isLessThanOrEqualTo(sentByMs + 594_000);
            });
  }

  @Test
  void thePreferredEndpointIsUsedFirstAndAgainAfterItsFailure() {
    TcpProxy near = proxy();
    TcpProxy far = proxy();
    Map<String, String> variables =
        Map.of(
            "HOLDFAST_ENDPOINTS",
            far.endpoint() + "," + near.endpoint(),
            "HOLDFAST_PREFERRED_ENDPOINTS",
            near.endpoint());
    Holdfast hf = connect(new HoldfastBuilder(variables).timeout(PATIENCE));
    near.reject("kv.put", "UNAVAILABLE");
    hf.kv().put(name, "x");
    assertThat(near.requests("kv.put")).isPositive();
    eventually()
        .pollInterval(ofMillis(250))
        .until(() -> hf.kv().get(name).isPresent() && near.requests("kv.get") > 0);
  }
}
