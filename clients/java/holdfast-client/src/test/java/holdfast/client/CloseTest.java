package holdfast.client;

import static holdfast.client.WriteOption.heldBy;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import holdfast.testing.TcpProxy;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class CloseTest extends ClientFixture {
  /** The margin is two minutes, so a close that waits for it fails the test. */
  private DistributedLock lockOf(Holdfast hf) {
    return hf.lock(name).ttl(ofMinutes(10));
  }

  @Test
  void aFunctionIsToldAndCanStillWriteBeforeItsLockPassesOn() throws Exception {
    Holdfast hf = client();
    var began = new CountDownLatch(1);
    Task<Void> holder =
        inBackground(
            () ->
                lockOf(hf)
                    .call(
                        held -> {
                          began.countDown();
                          assertThrows(InterruptedException.class, ClientFixture::awaitInterrupt);
                          assertFails(
                              "CLOSED", Outcome.NOT_APPLIED, hf.lock(name + "-new")::acquire);
                          renewNow(held);
                          hf.kv().put(name + "-state", "saved", heldBy(held));
                          return null;
                        }));
    await(began);
    Holdfast other = client();
    Task<Boolean> successor =
        queued(() -> lockOf(other).call(held -> other.kv().get(name + "-state").isPresent()));
    inBackground(Executors.callable(hf::close)).get();
    assertThat(holder.failure())
        .isInstanceOfSatisfying(
            LockLostException.class, e -> assertThat(e.loss().reason()).isEqualTo(Reason.CLOSED));
    assertThat(successor.get()).isTrue();
  }

  @Test
  void waitsFailAndLeaveTheQueue() throws Exception {
    lockOf(client()).acquire();
    Holdfast hf = client();
    Task<Held> waiter = queued(lockOf(hf)::acquire);
    Task<Object> uninterruptible = queued(Executors.callable(lockOf(hf).asJdkLock()::lock));
    hf.close();
    for (Task<?> task : List.of(waiter, uninterruptible)) {
      assertThat(task.failure())
          .isInstanceOfSatisfying(
              HoldfastException.class, e -> assertThat(e.code()).isEqualTo("CLOSED"));
    }
    eventually().until(() -> inspect().number("waiterCount") == 0);
  }

  @Test
  void theClosingThreadsOwnHandleIsReleasedWithoutAWait() throws Exception {
    Holdfast hf = client();
    Held held =
        inBackground(
                () -> {
                  Held own = lockOf(hf).acquire();
                  Thread.currentThread().interrupt();
                  hf.close();
                  assertThat(Thread.interrupted()).isTrue();
                  return own;
                })
            .get();
    eventually().until(() -> inspect().number("holderCount") == 0);
    assertThat(awaitLoss(held).reason()).isEqualTo(Reason.CLOSED);
    assertLost(Reason.CLOSED, held::close);
    assertFails("CLOSED", Outcome.NOT_APPLIED, () -> hf.kv().put(name, "x"));
  }

  @Test
  void aFunctionCanCloseItsOwnClient() {
    Holdfast hf = connect(builder().ttl(ofMinutes(10)).margin(ofSeconds(1)));
    assertLost(Reason.CLOSED, () -> hf.lock(name).run(held -> hf.close()));
    assertThat(Thread.interrupted()).isFalse();
    eventually().until(() -> inspect().number("holderCount") == 0);
  }

  @Test
  void closingEndsCallsToAClusterThatIsUnreachable() throws Exception {
    TcpProxy proxy = proxy();
    Holdfast hf = connect(builder().endpoints(proxy.endpoint()).timeout(ofDays(1)));
    proxy.reject("kv.put", "UNAVAILABLE");
    Task<Long> put = inBackground(() -> hf.kv().put(name, "x"));
    eventually().until(() -> proxy.requests("kv.put") > 0);
    proxy.blackHole();
    hf.close();
    assertThat(put.failure()).hasMessageContaining("closed");
  }
}
