package holdfast.spring;

import static holdfast.spring.Fixtures.clientOf;
import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.isHeld;
import static holdfast.spring.Fixtures.uniqueName;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

class HoldfastLockRegistryTest {
  private final String role = uniqueName();
  private final List<String> events = new CopyOnWriteArrayList<>();

  @Test
  void countsTheHoldsOfEqualKeysTogether() {
    try (Holdfast client = clientOf(endpoint()).connect()) {
      var registry = new HoldfastLockRegistry(client, "team/");
      assertThat(registry.obtain(role).tryLock()).isTrue();
      assertThat(registry.obtain(UUID.fromString(role)).tryLock()).isTrue();
      registry.obtain(role).unlock();
      assertThat(isHeld("team/" + role)).isTrue();
      registry.obtain(role).unlock();
      assertThat(isHeld("team/" + role)).isFalse();
    }
  }

  @Test
  @SuppressWarnings("try") // The candidates are only started and stopped.
  void revokesACutOffLeaderBeforeTheNextIsGrantedAndLetsItLeadAgain() throws Exception {
    try (TcpProxy proxy = TcpProxy.to(TestCluster.shared().nodes().get(0));
        Holdfast first =
            clientOf(proxy.endpoint()).ttl(ofSeconds(12)).margin(ofSeconds(4)).connect();
        Holdfast second = clientOf(endpoint()).connect();
        AutoCloseable a = candidate("a", first)) {
      eventually().until(() -> events.contains("a granted"));
      try (AutoCloseable b = candidate("b", second)) {
        // Only a release would still reach the node.
        proxy.reject("lease.keepalive", "UNAVAILABLE");
        proxy.reject("lock.acquire", "UNAVAILABLE");
        eventually().until(() -> events.contains("a revoked"));
        // The old leader has the rest of its margin to stop.
        assertThat(proxy.requests("lock.release")).isZero();
        eventually().until(() -> events.contains("b granted"));
        assertThat(events).containsExactly("a granted", "a revoked", "b granted");
        proxy.allow("lease.keepalive");
        proxy.allow("lock.acquire");
      }
      eventually().until(() -> events.lastIndexOf("a granted") > 0);
    }
  }

  private AutoCloseable candidate(String id, Holdfast client) {
    var initiator =
        new LockRegistryLeaderInitiator(
            new HoldfastLockRegistry(client), new DefaultCandidate(id, role));
    initiator.setApplicationEventPublisher(
        event -> events.add(id + (event instanceof OnGrantedEvent ? " granted" : " revoked")));
    initiator.start();
    return initiator::stop;
  }
}
