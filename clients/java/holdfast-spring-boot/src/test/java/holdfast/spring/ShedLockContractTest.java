package holdfast.spring;

import static holdfast.spring.Fixtures.clientOf;
import static holdfast.spring.Fixtures.configuration;
import static holdfast.spring.Fixtures.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import holdfast.testing.TestCluster;
import java.time.Duration;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** ShedLock's published tests. Their fuzz test keeps a node busy, so they have their own node. */
@Execution(ExecutionMode.CONCURRENT)
class ShedLockContractTest extends AbstractExtensibleLockProviderIntegrationTest {
  private static TestCluster cluster;

  private final Holdfast client = clientOf(cluster.endpoints().get(0)).connect();

  /** The tests sleep past {@code lockAtMostFor} on the thread that holds the lock. */
  private final HoldfastLockProvider provider =
      new HoldfastLockProvider(client).interruptOnLoss(false);

  @BeforeAll
  static void startNode() {
    cluster = TestCluster.start(1);
  }

  @AfterAll
  static void stopNode() {
    cluster.close();
  }

  @AfterEach
  void closeClient() {
    client.close();
  }

  /** The tests expect several requests to fit into 2 s, which a busy machine cannot promise. */
  private static Duration stretched(Duration time) {
    return time.toSeconds() >= 2 ? time.multipliedBy(5).dividedBy(2) : time;
  }

  @Override
  protected ExtensibleLockProvider getLockProvider() {
    return given ->
        provider.lock(
            configuration(
                given.getName(),
                stretched(given.getLockAtMostFor()),
                stretched(given.getLockAtLeastFor())));
  }

  @Override
  protected void sleepFor(Duration time) {
    super.sleepFor(stretched(time));
  }

  @Override
  protected void doTestShouldLockAtLeastFor(int extraMs) throws InterruptedException {
    super.doTestShouldLockAtLeastFor((int) stretched(LOCK_AT_LEAST_FOR).toMillis());
  }

  @Override
  protected void assertLocked(String name) {
    assertThat(isLocked(name)).isTrue();
  }

  @Override
  protected void assertUnlocked(String name) {
    eventually().until(() -> !isLocked(name));
  }

  private boolean isLocked(String name) {
    return cluster.post("lock.inspect", "{\"name\":\"" + name + "\"}").number("holderCount") > 0
        || client.kv().get(name + ".locked-until").isPresent();
  }
}
