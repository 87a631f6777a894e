package holdfast.client;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.Loss.Reason;
import holdfast.testing.Response;
import holdfast.testing.TestCluster;
import holdfast.testing.TestNode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class FailoverTest extends ClientFixture {
  private static TestCluster cluster;

  enum Fault {
    FROZEN_FOLLOWER,
    FROZEN_LEADER,
    KILLED_LEADER
  }

  @BeforeAll
  static void start() {
    cluster = TestCluster.start(3);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void awaitCluster() {
    cluster.awaitReady();
  }

  @Override
  TestCluster cluster() {
    return cluster;
  }

  @ParameterizedTest
  @EnumSource
  void holdersKeepTheirLocksAndWaitersTheirPlacesWithDefaultSettings(Fault fault) throws Exception {
    TestNode victim =
        fault == Fault.FROZEN_FOLLOWER ? cluster.followers().get(0) : cluster.leader();
    Holdfast hf =
        connect(
            new HoldfastBuilder(cluster.environment())
                .preferredEndpoints(List.of(victim.endpoint())));
    List<Held> holds = acquireMany(hf);
    Held gate = hf.lock(name).acquire();
    List<Task<String>> waiters = List.of(queued(turnOf(hf)), queued(turnOf(hf)));
    Response queue = inspect();

    if (fault == Fault.KILLED_LEADER) {
      victim.kill();
      closedLater(victim::restart);
    } else {
      victim.freeze();
      closedLater(victim::thaw);
    }
    long failedAtMs = Clock.now();
    eventually().until(() -> holds.stream().allMatch(held -> isRenewedOrLost(held, failedAtMs)));

    assertThat(holds).hasSize(200).allMatch(Held::isHeld);
    gate.close();
    assertThat(List.of(waiters.get(0).get(), waiters.get(1).get()))
        .containsExactly(queue.text("waiters.0.key"), queue.text("waiters.1.key"));
    inParallel(holds.size(), i -> holds.get(i).close());
  }

  private static boolean isRenewedOrLost(Held held, long sinceMs) {
    Lease lease = ((Grant) held).state.lease;
    return lease.expiresAtMs() > sinceMs + Clock.atLeast(lease.ttlMs) || !held.isHeld();
  }

  private List<Held> acquireMany(Holdfast hf) throws Exception {
    List<Held> holds = new CopyOnWriteArrayList<>();
    inParallel(200, i -> holds.add(hf.lock(name + "-" + i).tryAcquire().orElseThrow()));
    return holds;
  }

  private void inParallel(int count, Consumer<Integer> step) throws Exception {
    var next = new AtomicInteger();
    Runnable steps =
        () ->
            IntStream.generate(next::getAndIncrement)
                .takeWhile(i -> i < count)
                .forEach(step::accept);
    for (Task<?> task :
        Stream.generate(() -> inBackground(Executors.callable(steps))).limit(20).toList()) {
      task.get();
    }
  }

  @Test
  void aHolderIsToldDuringALostQuorumAndAWaiterSurvivesIt() throws Exception {
    List<TestNode> majority = cluster.followers();
    Holdfast hf = connect(builder().timeout(ofSeconds(1)));
    Held held = client().lock(name).ttl(ofSeconds(6)).acquire();
    CompletableFuture<Loss> loss = lossOf(held);
    eventually().ignoreExceptions().until(() -> hf.kv().get(name).isEmpty());
    Task<Loss> waiter = queued(() -> hf.lock(name).call(next -> loss.getNow(null)));
    majority.forEach(TestNode::freeze);
    try {
      assertThat(awaitLoss(held).reason()).isEqualTo(Reason.UNPROVEN);
      assertThat(assertThrows(HoldfastException.class, () -> hf.kv().get(name)).isTemporary())
          .isTrue();
    } finally {
      majority.forEach(TestNode::thaw);
    }
    cluster.awaitReady();
    assertLost(Reason.UNPROVEN, held::close);
    assertThat(waiter.get()).isNotNull();
  }
}
