package holdfast.client;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import holdfast.testing.Response;
import holdfast.testing.TcpProxy;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class LockTest extends ClientFixture {
  @Test
  void contendingHoldersNeverOverlapAndGetIncreasingTokens() throws Exception {
    List<Holdfast> clients = List.of(client(), client());
    List<Long> tokens = new CopyOnWriteArrayList<>();
    List<Task<Void>> tasks = new ArrayList<>();
    clients.get(0).kv().put(name + "-count", "0");
    for (int i = 0; i < 6; i++) {
      Holdfast hf = clients.get(i % 2);
      tasks.add(
          inBackground(
              () -> {
                for (int round = 0; round < 5; round++) {
                  try (Held held = hf.lock(name).acquire()) {
                    int count =
                        Integer.parseInt(hf.kv().get(name + "-count").orElseThrow().value());
                    tokens.add(held.token());
                    hf.kv().put(name + "-count", String.valueOf(count + 1));
                  }
                }
                return null;
              }));
    }
    for (Task<Void> task : tasks) {
      task.get();
    }
    assertThat(clients.get(0).kv().get(name + "-count").orElseThrow().value()).isEqualTo("30");
    assertThat(tokens).isSorted().doesNotHaveDuplicates();
  }

  @Test
  void waitersAreServedInOrder() throws Exception {
    Holdfast hf = client();
    Held first = hf.lock(name).acquire();
    List<Task<Long>> waiters = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      waiters.add(queued(() -> hf.lock(name).call(held -> System.nanoTime())));
    }
    first.close();
    List<Long> times = new ArrayList<>();
    for (Task<Long> waiter : waiters) {
      times.add(waiter.get());
    }
    assertThat(times).isSorted();
  }

  @Test
  void aHolderAndAWaiterOutlastTheirTtl() throws Exception {
    TcpProxy proxy = proxy();
    DistributedLock lock = clientBehind(proxy).lock(name).ttl(ofSeconds(6));
    Held first = lock.acquire();
    Task<String> waiter = queued(() -> lock.call(Held::key));
    String place = inspect().text("waiters.0.key");
    // The waiter polls four times in a TTL.
    eventually().until(() -> proxy.requests("lock.acquire") > 6);
    first.close();
    assertThat(waiter.get()).isEqualTo(place);
  }

  @Test
  void aWaiterWhoseLeaseHasEndedQueuesAgain() throws Exception {
    Holdfast hf = client();
    Held first = hf.lock(name).acquire();
    Task<String> waiter = queued(turnOf(hf));
    Response before = inspect();
    post("lease.revoke", "{'lease':'%s'}", before.text("waiters.0.lease"));
    first.close();
    assertThat(waiter.get()).isGreaterThan(before.text("waiters.0.key"));
  }

  @Test
  void readersShareALockAndDoNotPassAWaitingWriter() throws Exception {
    Holdfast hf = client();
    Held one = hf.sharedLock(name).acquire();
    Held two = hf.sharedLock(name).tryAcquire().orElseThrow();
    Task<Long> writer = queued(() -> hf.lock(name).call(Held::token));
    assertThat(hf.sharedLock(name).tryAcquire()).isEmpty();
    one.close();
    assertThat(inspect().text("holders.0.key")).isEqualTo(two.key());
    two.close();
    assertThat(writer.get()).isGreaterThan(two.token());
  }

  @Test
  void aSemaphoreAdmitsAsManyHoldersAsItHasPermits() throws Exception {
    Holdfast hf = client();
    DistributedLock pool = hf.semaphore(name, 2);
    Held one = pool.acquire();
    assertThat(pool.tryAcquire()).isPresent();
    assertThat(pool.tryAcquire()).isEmpty();
    assertFails("RULE_MISMATCH", Outcome.NOT_APPLIED, () -> hf.semaphore(name, 3).acquire());
    one.close();
    assertThat(pool.tryAcquire()).isPresent();
  }

  @Test
  void aLimitedWaitTimesOutAndLeavesTheQueue() throws Exception {
    DistributedLock lock = client().lock(name);
    Held first = lock.acquire();
    assertThat(lock.tryAcquire()).isEmpty();
    assertThat(lock.tryAcquire(ofSeconds(-1))).isEmpty();
    assertFails("LOCK_HELD", Outcome.NOT_APPLIED, lock.waitAtMost(Duration.ZERO)::acquire);
    long began = System.nanoTime();
    assertFails("WAIT_TIMEOUT", Outcome.NOT_APPLIED, lock.waitAtMost(ofMillis(300))::acquire);
    assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(ofMillis(290));
    eventually().until(() -> inspect().number("waiterCount") == 0);

    Task<Optional<Held>> patient = queued(() -> lock.tryAcquire(ofDays(365_000)));
    first.close();
    patient.get().orElseThrow().close();
  }

  @Test
  void aFunctionsResultAndFailureReachTheCallerAfterTheRelease() throws Exception {
    DistributedLock lock = client().lock(name);
    assertThat(lock.<String, IOException>call(Held::name)).isEqualTo(name);
    var failure = new IOException();
    assertThatThrownBy(
            () ->
                lock.run(
                    held -> {
                      throw failure;
                    }))
        .isSameAs(failure);
    assertThat(inspect().number("holderCount")).isZero();
  }

  @Test
  void aReleaseEndsTheLeaseAndIsNotALoss() throws Exception {
    Held held = client().lock(name).acquire();
    String lease = inspect().text("holders.0.lease");
    held.close();
    held.close();
    assertThat(held.isHeld()).isFalse();
    assertThat(held.remaining()).isZero();
    assertThat(post("lease.get", "{'lease':'%s'}", lease).get("ended")).isNotNull();
  }

  @Test
  void operatorsSeeTheOwnerTheLabelsAndTheProgress() throws Exception {
    Holdfast hf = connect(builder().owner("billing").labels(Map.of("zone", "b")));
    hf.lock(name).ttl(ofSeconds(20)).acquire().progress("€".repeat(400));
    Response lock = inspect();
    assertThat(lock.text("holders.0.owner")).isEqualTo("billing");
    assertThat(lock.text("holders.0.labels.zone")).isEqualTo("b");
    assertThat(lock.number("holders.0.ttlMs")).isEqualTo(20_000);
    assertThat(lock.body()).contains('"' + "€".repeat(341) + '"');
  }

  @Test
  void jdkViewsCountAThreadsHoldsTogether() throws Exception {
    Holdfast hf = client();
    Supplier<FencedLock> view = () -> hf.lock(name).asJdkLock();
    view.get().lock();
    long token = view.get().held().token();
    view.get().lockInterruptibly();
    assertThat(view.get().tryLock()).isTrue();
    assertThat(view.get().tryLock(1, SECONDS)).isTrue();
    assertThat(inBackground(() -> view.get().tryLock(10, MILLISECONDS)).get()).isFalse();
    assertThat(inBackground(Executors.callable(() -> view.get().unlock())).failure())
        .isInstanceOf(IllegalMonitorStateException.class);
    assertThat(client().lock(name).asJdkLock().tryLock()).isFalse();
    for (int i = 0; i < 4; i++) {
      assertThat(inspect().number("holders.0.token")).isEqualTo(token);
      view.get().unlock();
    }
    assertThat(inspect().number("holderCount")).isZero();
    assertThrows(IllegalMonitorStateException.class, view.get()::unlock);
  }

  @Test
  void reenteringALostJdkLockThrowsUntilItIsUnlocked() {
    FencedLock lock = client().lock(name).asJdkLock();
    assertThat(lock.tryLock()).isTrue();
    long token = lock.held().token();
    lose(lock.held());
    assertLost(Reason.BROKEN, lock::lock);
    assertLost(Reason.BROKEN, lock::tryLock);
    assertThatThrownBy(lock::tryLock).hasMessageContaining("call unlock()");
    assertLost(Reason.BROKEN, lock::unlock);
    assertThat(lock.tryLock()).isTrue();
    assertThat(lock.held().token()).isGreaterThan(token);
  }
}
