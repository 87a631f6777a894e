package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import holdfast.testing.TestNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Watches and observers while nodes fail, and while the history or the cluster is replaced. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class WatchOutageTest extends WatchFixture {
  private static TestCluster three;
  private static TestCluster single;

  @BeforeAll
  static void startClusters() {
    three = TestCluster.start(3);
    single = TestCluster.start(1);
  }

  @AfterAll
  static void stopClusters() {
    three.close();
    single.close();
  }

  @Override
  TestCluster cluster() {
    return single;
  }

  private Holdfast clientAt(TestNode node) {
    three.awaitReady();
    String all = String.join(",", three.endpoints());
    return connect(builder().endpoints(all).preferredEndpoints(List.of(node.endpoint())));
  }

  @Test
  void everyChangeArrivesOnceWhenTheLeaderIsKilled() throws Exception {
    TestNode leader = three.leader();
    Holdfast hf = clientAt(leader);
    var watch = hf.kv().watch(name);
    for (int i = 0; i < 20; i++) {
      if (i == 10) {
        leader.kill();
        closedLater(leader::restart);
      }
      hf.kv().put(name, "v" + i);
    }
    for (int i = 0; i < 20; i++) {
      assertThat(nextValue(watch)).isEqualTo("v" + i);
    }
  }

  @Test
  void aWatchLeavesAFrozenNodeTogetherWithTheCalls() throws Exception {
    TestNode follower = three.followers().get(0);
    Holdfast hf = clientAt(follower);
    var watch = hf.kv().watch(name);
    follower.freeze();
    closedLater(follower::thaw);
    hf.kv().put(name, "a");
    // The stream's own time limit would take 18 s more.
    assertThat(watch.poll(Duration.ofSeconds(14))).isPresent();
  }

  @Test
  void aWatchLeavesANodeWithoutAQuorumAndContinuesAfterTheOutage() throws Exception {
    three.awaitReady();
    TestNode survivor = three.nodes().get(0);
    TcpProxy proxy = closedLater(TcpProxy.to(survivor));
    Holdfast hf = clientBehind(proxy);
    var watch = hf.kv().watch(name);
    int reads = proxy.requests("kv.range");
    int streams = proxy.requests("watch.start");
    List<TestNode> others = three.nodes().subList(1, 3);
    others.forEach(TestNode::freeze);
    try {
      eventually().until(() -> proxy.requests("kv.range") > reads + 1);
      assertThat(proxy.requests("watch.start")).isEqualTo(streams);
    } finally {
      others.forEach(TestNode::thaw);
    }
    hf.kv().put(name, "a");
    assertThat(nextValue(watch)).isEqualTo("a");
  }

  @Test
  void aCompactionFailsAWatchAndRestartsAnObserver() throws Exception {
    Holdfast hf = client();
    TcpProxy proxy = proxy();
    Holdfast remote = clientBehind(proxy);
    var watch = remote.kv().watch(name);
    var observer = remote.election(name).observe();
    assertThat(nextLeader(observer)).isEqualTo("nobody");
    proxy.reject("cluster.status", "UNAVAILABLE");
    proxy.cut();
    hf.election(name).campaign("missed").close();
    hf.election(name).campaign("current");
    post("kv.compact", "{'revision':%d}", hf.kv().put(name, "a"));
    proxy.allow("cluster.status");
    assertFailsWith("HISTORY_GONE", watch);
    assertThat(nextLeader(observer)).isEqualTo("current");
    assertFailsWith("HISTORY_GONE", hf.kv().watch(name, 1));
  }

  @Test
  void anotherClusterFailsAWatchAndRestartsAnObserver() throws Exception {
    TcpProxy proxy = proxy();
    Holdfast remote = clientBehind(proxy);
    var watch = remote.kv().watch(name);
    var observer = remote.election(name).observe();
    assertThat(nextLeader(observer)).isEqualTo("nobody");
    TestNode other = three.leader();
    clientAt(other).election(name).campaign("other");
    proxy.switchTo(other);
    assertFailsWith("HISTORY_GONE", watch);
    assertThat(nextLeader(observer)).isEqualTo("other");
  }

  /** This test runs last, because a restored cluster grants no lock for a while. */
  @Test
  @Order(Integer.MAX_VALUE)
  void aRestoreFailsAWatch() throws Exception {
    Holdfast hf = client();
    var watch = hf.kv().watch(name);
    Path backup = single.directory().resolve("backup");
    single.cli("backup", "save", backup.toString()).orThrow();
    hf.kv().put(name, "forgotten");
    assertThat(nextValue(watch)).isEqualTo("forgotten");
    single.nodes().get(0).restore(backup);
    single.awaitReady();
    assertFailsWith("HISTORY_GONE", watch);
    long revision = hf.kv().put(name, "restored");
    assertThat(next(hf.kv().watch(name, revision)).revision()).isEqualTo(revision);
  }
}
