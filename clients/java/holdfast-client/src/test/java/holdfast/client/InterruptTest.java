package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import holdfast.testing.TcpProxy;
import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class InterruptTest extends ClientFixture {
  /** An abandoned request would outlast the test. */
  private DistributedLock lockOf(Holdfast hf) {
    return hf.lock(name).ttl(ofMinutes(10));
  }

  private void awaitFreeLock() {
    eventually().until(() -> inspect().list("holders").isEmpty());
  }

  @Test
  void aWaitThatIsInterruptedDuringItsFirstRequestLeavesTheQueue() throws Exception {
    DistributedLock lock = lockOf(client());
    lock.acquire();
    Task<Held> waiter = queued(lock::acquire);
    waiter.thread.interrupt();
    assertThat(waiter.failure()).isInstanceOf(InterruptedException.class);
    eventually().until(() -> inspect().number("waiterCount") == 0);
  }

  @Test
  void aWaitThatIsInterruptedDuringALaterPollRevokesItsLease() throws Exception {
    TcpProxy proxy = proxy();
    lockOf(client()).acquire();
    Task<Held> waiter = queued(clientBehind(proxy).lock(name).ttl(ofSeconds(4))::acquire);
    eventually().until(() -> proxy.requests("lock.acquire") > 1);
    waiter.thread.interrupt();
    assertThat(waiter.failure()).isInstanceOf(InterruptedException.class);
    eventually()
        .until(() -> proxy.requests("lease.revoke") > 0 && inspect().number("waiterCount") == 0);
  }

  @Test
  void aGrantThatAnInterruptedWaiterHasNotHeardOfIsReleased() throws Exception {
    TcpProxy proxy = proxy();
    Held first = lockOf(client()).acquire();
    Task<Held> waiter = queued(lockOf(clientBehind(proxy))::acquire);
    proxy.blackHole();
    first.close();
    waiter.thread.interrupt();
    assertThat(waiter.failure()).isInstanceOf(InterruptedException.class);
    assertThat(inspect().number("holderCount")).isOne();
    proxy.heal();
    proxy.cut();
    awaitFreeLock();
  }

  @Test
  void anInterruptedThreadReleasesAndTriesLocksButMakesNoOtherCalls() throws Exception {
    Holdfast hf = client();
    Thread.currentThread().interrupt();
    lockOf(hf).tryAcquire().orElseThrow().close();
    assertFails("CANCELLED", Outcome.NOT_APPLIED, () -> hf.kv().put(name, "x"));
    assertThrows(InterruptedException.class, lockOf(hf)::acquire);
    assertThat(Thread.interrupted()).isFalse();
    assertThat(inspect().number("holderCount")).isZero();
    assertThat(hf.kv().get(name)).isEmpty();
  }

  @Test
  void theJdkViewsLockKeepsItsPlaceAndTheInterrupt() throws Exception {
    TcpProxy proxy = proxy();
    Held first = lockOf(client()).acquire();
    FencedLock lock = lockOf(clientBehind(proxy)).asJdkLock();
    Task<String> waiter =
        queued(
            () -> {
              lock.lock();
              try {
                return lock.held().key() + " " + Thread.currentThread().isInterrupted();
              } finally {
                lock.unlock();
              }
            });
    String place = inspect().text("waiters.0.key");
    waiter.thread.interrupt();
    eventually().until(() -> proxy.requests("lock.acquire") > 1);
    first.close();
    assertThat(waiter.get()).isEqualTo(place + " true");
  }

  @Test
  void aLossInterruptsTheFunction() throws Exception {
    var granted = new CompletableFuture<Held>();
    DistributedLock lock = lockOf(client());
    Task<Void> holder =
        inBackground(
            () ->
                lock.call(
                    held -> {
                      granted.complete(held);
                      awaitInterrupt();
                      return null;
                    }));
    forceBreak(granted.get());
    renewNow(granted.get());
    assertThat(holder.failure())
        .isInstanceOf(LockLostException.class)
        .hasCauseInstanceOf(InterruptedException.class);
  }

  /** Like a FileChannel on a stalled disk, it blocks the thread that interrupts its user. */
  private static final class StalledChannel extends AbstractInterruptibleChannel {
    final CountDownLatch isBusy = new CountDownLatch(1);
    final CountDownLatch isClosing = new CountDownLatch(1);
    final CountDownLatch recovers = new CountDownLatch(1);

    void write() {
      begin();
      isBusy.countDown();
      Threads.await(recovers, Clock.NEVER);
    }

    @Override
    protected void implCloseChannel() {
      isClosing.countDown();
      Threads.await(recovers, Clock.NEVER);
    }
  }

  @Test
  void aHolderOnAStalledDiskDoesNotDelayTheLossOfAnother() throws Exception {
    Holdfast hf = client();
    var channel = new StalledChannel();
    var granted = new CompletableFuture<Held>();
    inBackground(
        () ->
            lockOf(hf)
                .call(
                    held -> {
                      granted.complete(held);
                      channel.write();
                      return null;
                    }));
    closedLater(channel.recovers::countDown);
    await(channel.isBusy);
    Held other = hf.lock(name + "-other").acquire();
    CompletableFuture<Loss> loss = lossOf(other);
    granted.get().holdAtMost(ofMillis(100));
    await(channel.isClosing);
    other.holdAtMost(ofMillis(100));
    assertThat(loss).succeedsWithin(ofSeconds(20));
  }

  @Test
  void anInterruptThatIsOnItsWayDoesNotOutliveTheWork() throws Exception {
    var isSending = new CountDownLatch(1);
    var arrives = new CountDownLatch(1);
    closedLater(arrives::countDown);
    var attached = new CompletableFuture<Interrupter>();
    var isLeftInterrupted = new CompletableFuture<Boolean>();
    var target =
        new Thread() {
          volatile boolean isDetaching;

          @Override
          public void run() {
            var interrupter = new Interrupter();
            attached.complete(interrupter);
            Threads.await(isSending, Clock.NEVER);
            isDetaching = true;
            interrupter.detach();
            isLeftInterrupted.complete(arrives.getCount() > 0 || isInterrupted());
          }

          @Override
          public void interrupt() {
            isSending.countDown();
            Threads.await(arrives, Clock.NEVER);
            super.interrupt();
          }
        };
    target.start();
    inBackground(Executors.callable(attached.get()::interrupt));
    eventually().until(() -> target.isDetaching && target.getState() != Thread.State.RUNNABLE);
    arrives.countDown();
    assertThat(isLeftInterrupted).succeedsWithin(PATIENCE).isEqualTo(false);
  }

  @Test
  void anInterruptArrivesEvenIfNoThreadCanBeStarted() {
    var threads =
        new Threads(
            task -> {
              throw new OutOfMemoryError("unable to create native thread");
            });
    closedLater(threads::close);
    var interrupter = new Interrupter();
    interrupter.interruptSoon(threads);
    assertThrows(InterruptedException.class, ClientFixture::awaitInterrupt);
    interrupter.detach();
  }

  @Test
  void noInterruptIsSentAfterTheWork() {
    var interrupter = new Interrupter();
    interrupter.detach();
    interrupter.interrupt();
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void theCallerDoesNotInheritTheClientsInterrupt() {
    assertLost(Reason.BROKEN, () -> lockOf(client()).run(this::lose));
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void theCallerKeepsItsOwnInterrupt() throws Exception {
    lockOf(client()).run(held -> Thread.currentThread().interrupt());
    assertThat(Thread.interrupted()).isTrue();
    assertThat(inspect().number("holderCount")).isZero();
  }

  @Test
  void aFunctionThatSwallowsTheInterruptStillFails() {
    DistributedLock.LockAction<RuntimeException> swallowing =
        held -> {
          lose(held);
          assertThat(Thread.interrupted()).isTrue();
        };
    assertLost(Reason.BROKEN, () -> lockOf(client()).run(swallowing));
  }

  @Test
  void losingAnInnerLockDoesNotInterruptTheOuterFunction() throws Exception {
    Holdfast hf = client();
    lockOf(hf)
        .run(
            outer -> {
              assertLost(Reason.BROKEN, () -> hf.lock(name + "-inner").run(this::lose));
              assertThat(Thread.interrupted()).isFalse();
            });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theOuterFunctionStaysInterruptedIfBothLocksAreLost(boolean innerConsumesTheInterrupt) {
    Holdfast hf = client();
    DistributedLock.LockAction<RuntimeException> nested =
        outer -> {
          DistributedLock.LockAction<RuntimeException> losingBoth =
              inner -> {
                lose(outer);
                lose(inner);
                if (innerConsumesTheInterrupt) {
                  awaitInterrupt();
                }
              };
          assertLost(Reason.BROKEN, () -> hf.lock(name + "-inner").run(losingBoth));
          assertThat(Thread.currentThread().isInterrupted()).isTrue();
        };
    assertLost(Reason.BROKEN, () -> lockOf(hf).run(nested));
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void interruptOnLossCanSpareAFunction() {
    DistributedLock.LockAction<RuntimeException> spared =
        held -> {
          lose(held);
          assertThat(Thread.interrupted()).isFalse();
        };
    assertLost(Reason.BROKEN, () -> lockOf(client()).interruptOnLoss(false).run(spared));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aHandlesThreadIsInterruptedOnlyOnRequest(boolean isRequested) throws Exception {
    DistributedLock lock = lockOf(client());
    Held held = (isRequested ? lock.interruptOnLoss(true) : lock).acquire();
    lose(held);
    assertThat(Thread.currentThread().isInterrupted()).isEqualTo(isRequested);
    assertLost(Reason.BROKEN, held::close);
    assertThat(Thread.interrupted()).isFalse();
  }
}
