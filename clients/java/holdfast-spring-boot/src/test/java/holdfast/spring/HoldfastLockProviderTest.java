package holdfast.spring;

import static holdfast.spring.Fixtures.HOUR;
import static holdfast.spring.Fixtures.clientOf;
import static holdfast.spring.Fixtures.configuration;
import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.inspect;
import static holdfast.spring.Fixtures.isHeld;
import static holdfast.spring.Fixtures.uniqueName;
import static java.time.Duration.ZERO;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockingTaskExecutor.Task;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class HoldfastLockProviderTest {
  private final String name = uniqueName();
  private final String key = name + ".locked-until";
  private final TcpProxy proxy = TcpProxy.to(TestCluster.shared().nodes().get(0));
  private final Holdfast client = clientOf(proxy.endpoint()).connect();
  private final Holdfast other = clientOf(endpoint()).connect();
  private final HoldfastLockProvider provider = new HoldfastLockProvider(client);

  @AfterEach
  void close() {
    client.close();
    other.close();
    proxy.close();
  }

  private Optional<SimpleLock> lock(Duration atMost, Duration atLeast) {
    return provider.lock(configuration(name, atMost, atLeast));
  }

  private boolean runsElsewhere() {
    Optional<SimpleLock> lock =
        new HoldfastLockProvider(other).lock(configuration(name, HOUR, ZERO));
    lock.ifPresent(SimpleLock::unlock);
    return lock.isPresent();
  }

  /** Waits for an interrupt, and restores it as a well-behaved method does. */
  private static void awaitInterrupt() {
    assertThatThrownBy(() -> new CountDownLatch(1).await(60, SECONDS))
        .isInstanceOf(InterruptedException.class);
    Thread.currentThread().interrupt();
  }

  @Test
  void takesTheOrdinaryLockWithThePrefix() throws InterruptedException {
    var prefixed = new HoldfastLockProvider(client, "team/");
    try (Held held = other.lock("team/" + name).acquire()) {
      assertThat(prefixed.lock(configuration(name, HOUR, ZERO))).as("%s", held).isEmpty();
    }
    prefixed.lock(configuration(name, HOUR, ZERO)).orElseThrow().unlock();
  }

  @Test
  void givesTheMethodItsInnermostLock() {
    SimpleLock outer = lock(HOUR, ZERO).orElseThrow();
    SimpleLock inner = provider.lock(configuration(name + "-2", HOUR, ZERO)).orElseThrow();
    assertThat(HoldfastLockProvider.held().name()).isEqualTo(name + "-2");
    inner.unlock();
    assertThat(HoldfastLockProvider.held().token())
        .isEqualTo(inspect(name).number("holders.0.token"));
    outer.unlock();
    // ShedLock's tests leave locks behind on the threads that run all tests.
    var task = new FutureTask<>(HoldfastLockProvider::held);
    new Thread(task).start();
    assertThatThrownBy(task::get).hasCauseInstanceOf(IllegalStateException.class);
  }

  @Test
  void usesTheClientsTtlAndWritesNoKeyWithoutLockAtLeastFor() {
    SimpleLock lock = lock(HOUR, ZERO).orElseThrow();
    assertThat(inspect(name).number("holders.0.ttlMs")).isEqualTo(15_000);
    lock.unlock();
    assertThat(proxy.requests("kv.get")).isPositive();
    assertThat(proxy.requests("kv.put") + proxy.requests("cluster.status")).isZero();
  }

  @Test
  void keepsLockAtLeastForIfTheHolderCrashes() {
    SimpleLock lock = lock(HOUR, HOUR).orElseThrow();
    String lease = inspect(name).text("holders.0.lease");
    TestCluster.shared().post("lease.revoke", "{\"lease\":\"" + lease + "\"}").orThrow();
    assertThat(runsElsewhere()).isFalse();
    assertThat(isHeld(name)).isFalse();
    lock.unlock();
  }

  @Test
  void endsAShortLockAtLeastForOnTimeEvenIfItsKeyExpiresLate() {
    long[] startNanos = {0};
    // On a busy machine, the key can expire before it is read.
    String until =
        eventually()
            .until(
                () -> {
                  startNanos[0] = System.nanoTime();
                  lock(HOUR, ofMillis(400)).orElseThrow().unlock();
                  return other.kv().get(key).map(found -> found.value()).orElse(null);
                },
                Objects::nonNull);
    other.kv().put(key, until);
    eventually().until(this::runsElsewhere);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos[0])).isGreaterThan(ofMillis(390));
  }

  @Test
  void replacesLockAtLeastForInAnExtension() {
    lock(HOUR, HOUR).orElseThrow().extend(HOUR, ZERO).orElseThrow().unlock();
    assertThat(runsElsewhere()).isTrue();
    lock(HOUR, ZERO).orElseThrow().extend(HOUR, HOUR).orElseThrow().unlock();
    assertThat(runsElsewhere()).isFalse();
  }

  @Test
  void interruptsAtLockAtMostForAndCleansUpAfterAFailedExtension() {
    Task method =
        () -> {
          awaitInterrupt();
          LockExtender.extendActiveLock(HOUR, ZERO);
        };
    assertThatThrownBy(
            () ->
                new DefaultLockingTaskExecutor(provider)
                    .executeWithLock(method, configuration(name, ofMillis(100), ZERO)))
        .isInstanceOf(LockExtender.LockCanNotBeExtendedException.class);
    assertThat(Thread.interrupted()).isFalse();
    eventually().until(this::runsElsewhere);
  }

  @Test
  void releasesWithoutAnInterruptIfInterruptsAreOff() {
    SimpleLock lock =
        provider
            .interruptOnLoss(false)
            .lock(configuration(name, ofMillis(100), ZERO))
            .orElseThrow();
    eventually().until(() -> !isHeld(name));
    assertThat(HoldfastLockProvider.held().isHeld()).isFalse();
    assertThat(Thread.interrupted()).isFalse();
    lock.unlock();
  }

  @Test
  void interruptsInAnOutageBeforeTheLockPassesOn() {
    try (Holdfast cutOff =
        clientOf(proxy.endpoint()).ttl(ofSeconds(12)).margin(ofSeconds(4)).connect()) {
      SimpleLock lock =
          new HoldfastLockProvider(cutOff).lock(configuration(name, HOUR, ZERO)).orElseThrow();
      proxy.blackHole();
      awaitInterrupt();
      assertThat(isHeld(name)).isTrue();
      proxy.heal();
      lock.unlock();
      assertThat(Thread.interrupted()).isFalse();
    }
  }

  @Test
  void runsInAFullStateAndKeepsLockAtLeastForUntilTheClientCloses() {
    proxy.reject("kv.put", "STATE_FULL");
    lock(HOUR, HOUR).orElseThrow().unlock();
    assertThat(isHeld(name)).isFalse();
    assertThat(runsElsewhere()).isFalse();
    assertThat(lock(HOUR, HOUR)).isEmpty();

    // A lock that the provider did not release would delay the closing, and then be revoked.
    // The client waits only for the locks of other threads than the one that closes it.
    int releases = proxy.requests("lock.release");
    CompletableFuture.runAsync(client::close, task -> new Thread(task).start()).join();
    assertThat(proxy.requests("lock.release")).isGreaterThan(releases);
    assertThat(runsElsewhere()).isTrue();
  }

  @Test
  void endsLockAtLeastForOnTimeInAFullState() {
    proxy.reject("kv.put", "STATE_FULL");
    long startNanos = System.nanoTime();
    lock(HOUR, ofMillis(400)).orElseThrow().unlock();
    eventually().until(this::runsElsewhere);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(ofMillis(400));
  }

  @Test
  void replacesLockAtLeastForInAnExtensionInAFullState() {
    SimpleLock storedInAKey = lock(HOUR, HOUR).orElseThrow();
    proxy.reject("kv.put", "STATE_FULL");
    storedInAKey.extend(HOUR, ofMillis(1)).orElseThrow().unlock();
    eventually().until(this::runsElsewhere);
    lock(HOUR, HOUR).orElseThrow().extend(HOUR, ZERO).orElseThrow().unlock();
    assertThat(runsElsewhere()).isTrue();
    lock(HOUR, ofSeconds(1)).orElseThrow().extend(HOUR, HOUR).orElseThrow().unlock();
    assertThat(runsElsewhere()).isFalse();
  }

  @Test
  void needsNoPermissionForTheLockThatReplacesTheKey() {
    proxy.reject("lock.inspect", "PERMISSION_DENIED");
    lock(HOUR, HOUR).orElseThrow().unlock();
    assertThat(runsElsewhere()).isFalse();
  }

  @Test
  void throwsAndReleasesTheLockIfTheKeyCannotBeWritten() {
    proxy.reject("kv.put", "PERMISSION_DENIED");
    assertThatThrownBy(() -> lock(HOUR, HOUR)).isInstanceOf(HoldfastException.class);
    assertThat(runsElsewhere()).isTrue();
  }
}
