package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.Loss.Reason;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** A thread requests a lock that it holds, or that it has left to expire. */
@SuppressWarnings("LockNotBeforeTry") // The tests are about missing and misplaced unlocks.
class OwnGrantTest extends ClientFixture {
  private final Holdfast hf = client();

  private void leaveToExpire(FencedLock lock) {
    lock.held().holdAtMost(ofMillis(1));
    eventually().until(() -> inspect().number("holderCount") == 0);
  }

  /** With a new token, the write of a section that has overrun would pass the fence. */
  @Test
  void aThreadCannotLockAnExpiredLockAgainUntilItUnlocks() {
    FencedLock lock = hf.lock(name).asJdkLock();
    lock.lock();
    leaveToExpire(lock);
    assertThrows(LockLostException.class, lock::lock);
    assertThat(assertThrows(LockLostException.class, lock::tryLock))
        .hasMessageContainingAll("unlock()", "tryAcquire()");
    assertLost(Reason.EXPIRED, lock::unlock);
    assertThat(lock.tryLock()).isTrue();
    lock.unlock();
  }

  @Test
  void aLockFromTryAcquireCanBeLeftToExpire() {
    for (int round = 0; round < 3; round++) {
      hf.lock(name).tryAcquire().orElseThrow().holdAtMost(ofMillis(1));
      eventually().until(() -> inspect().number("holderCount") == 0);
    }
  }

  @Test
  void manyLocksThatAreNotUnlockedCauseOneWarning() throws Exception {
    List<String> warnings = warnings();
    var held = closedLater((Grant) hf.lock(name).acquire());
    var holds = new ThreadHolds();
    for (int i = 1; i < ThreadHolds.MANY_ENTRIES; i++) {
      holds.enter(Fields.of("name", "lock " + i), held);
    }
    assertThat(warnings).isEmpty();
    holds.enter(Fields.of("name", "last"), held);
    holds.enter(Fields.of("name", "beyond"), held);
    assertThat(warnings).singleElement().asString().contains("tryAcquire()");
  }

  @Test
  void anUnlimitedWaitBehindTheThreadsJdkLockFails() throws Exception {
    FencedLock write = hf.lock(name).asJdkLock();
    FencedLock read = hf.sharedLock(name).asJdkLock();
    inBackground(
            () -> {
              write.lock();
              assertThatIllegalStateException()
                  .isThrownBy(read::lock)
                  .withMessageContaining("read under the write lock");
              assertThatIllegalStateException()
                  .isThrownBy(hf.lock(name)::acquire)
                  .withMessageContaining("asJdkLock()");
              assertThat(read.tryLock()).isFalse();
              assertThat(read.tryLock(10, MILLISECONDS)).isFalse();
              write.unlock();

              read.lock();
              assertThatIllegalStateException()
                  .isThrownBy(write::lockInterruptibly)
                  .withMessageContaining("cannot upgrade");
              hf.sharedLock(name).acquire().close();
              read.unlock();
              return null;
            })
        .get();
  }

  @Test
  void aWaitBehindTheThreadsJdkLockSucceedsIfThatLockHasATimeLimit() throws Exception {
    hf.lock(name).holdAtMost(ofMillis(500)).asJdkLock().lock();
    hf.sharedLock(name).acquire().close();
  }

  @Test
  void aWaitBehindAGrantThatAnotherThreadReleasesIsOnlyWarned() throws Exception {
    List<String> warnings = warnings();
    var first = new CompletableFuture<Held>();
    Task<String> waiter =
        inBackground(
            () -> {
              first.complete(hf.lock(name).acquire());
              return hf.lock(name).ttl(ofSeconds(4)).call(Held::name);
            });
    eventually().until(() -> warnings.stream().anyMatch(line -> line.contains("its own grant")));
    first.get().close();
    assertThat(waiter.get()).isEqualTo(name);
  }

  @Test
  void aWaitForAnotherThreadsPermitIsNotWarned() throws Exception {
    List<String> warnings = warnings();
    DistributedLock pool = hf.semaphore(name, 2);
    closedLater(inBackground(pool::acquire).get());
    closedLater(pool.acquire());
    assertThat(pool.ttl(ofSeconds(2)).tryAcquire(ofSeconds(1))).isEmpty();
    assertThat(warnings).isEmpty();
  }

  private List<String> warnings() {
    List<String> lines = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger("holdfast");
    var handler =
        new java.util.logging.Handler() {
          @Override
          public void publish(LogRecord line) {
            if (line.getMessage().contains(name)) {
              lines.add(line.getMessage());
            }
          }

          @Override
          public void flush() {}

          @Override
          public void close() {}
        };
    logger.addHandler(handler);
    closedLater(() -> logger.removeHandler(handler));
    return lines;
  }
}
