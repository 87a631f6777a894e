package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Loss.Reason;
import holdfast.testing.TcpProxy;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Guarantee 4. The holders never release, so the cluster or a limit passes each lock on. */
class TimelyLossTest extends ClientFixture {
  /** Queues a successor, whose result is what the holder had been told at the time of the grant. */
  private Task<Loss> successorOf(Held held) {
    CompletableFuture<Loss> loss = lossOf(held);
    Holdfast other = client();
    return inBackground(() -> other.lock(name).call(next -> loss.getNow(null)));
  }

  private static void assertToldFirst(Held held, Task<Loss> successor, Reason reason)
      throws Exception {
    assertThat(successor.get()).as("the loss when the successor began").isNotNull();
    assertThat(successor.get().reason()).isEqualTo(reason);
    assertThat(held.isHeld()).isFalse();
    assertLost(reason, held::close);
  }

  @Test
  void aClientThatIsCutOffIsToldFirst() throws Exception {
    TcpProxy proxy = proxy();
    HoldfastBuilder builder = builder().ttl(ofSeconds(3)).margin(ofSeconds(1));
    Held held = connect(builder.endpoints(proxy.endpoint())).lock(name).acquire();
    assertThat(held.remaining()).isLessThanOrEqualTo(ofMillis(1970));
    proxy.blackHole();
    Task<Loss> successor = successorOf(held);
    successor.get();
    proxy.heal();
    proxy.cut();
    assertToldFirst(held, successor, Reason.UNPROVEN);
  }

  @Test
  void aBreakIsReportedFirst() throws Exception {
    Held held = client().lock(name).ttl(ofSeconds(6)).acquire();
    Task<Loss> successor = successorOf(held);
    client().call("lock.break", Map.of("key", held.key(), "by", "ana", "why", "stuck"));
    assertToldFirst(held, successor, Reason.BROKEN);
    assertThat(successor.get().by()).isEqualTo("ana");
    assertThat(successor.get().message()).contains(name, "broken by ana (stuck)");
  }

  @Test
  void maxHoldMsIsReportedFirstEvenAfterAWaitThatExceedsIt() throws Exception {
    post("lock.configure", "{'name':'%s','maxHoldMs':5000}", name);
    DistributedLock lock = client().lock(name);
    Held first = lock.acquire();
    assertThat(first.remaining()).isLessThanOrEqualTo(ofMillis(3950));
    CompletableFuture<Loss> firstLoss = lossOf(first);
    Held second = lock.acquire();
    assertThat(firstLoss).isCompletedWithValueMatching(loss -> loss.reason() == Reason.EXPIRED);
    assertThat(second.remaining()).isPositive().isLessThanOrEqualTo(ofMillis(3950));
    assertToldFirst(second, successorOf(second), Reason.EXPIRED);
  }

  @Test
  void theReleaseReportsALossThatNoKeepAliveHasFound() {
    DistributedLock lock = client().lock(name).ttl(ofMinutes(10));
    assertLost(Reason.BROKEN, () -> lock.run(this::forceBreak));
    assertLost(
        Reason.REVOKED,
        () ->
            lock.run(
                held -> post("lease.revoke", "{'lease':'%s'}", inspect().text("holders.0.lease"))));
  }

  @Test
  void aGrantThatHasPassedOnBeforeItsResponseArrivesIsNotReturned() throws Exception {
    TcpProxy proxy = proxy();
    Holdfast hf = clientBehind(proxy);
    post("lock.acquire", "{'name':'%s','ttlMs':600000}", name);
    // Without a keep-alive, the client cannot know how long ago the lock was granted.
    proxy.reject("lease.keepalive", "UNAVAILABLE");
    Task<String> waiter = queued(() -> hf.lock(name).ttl(ofSeconds(4)).call(Held::key));
    eventually().until(() -> proxy.requests("lock.acquire") > 3);
    post("lock.release", "{'key':'%s'}", inspect().text("holders.0.key"));
    eventually().until(() -> proxy.requests("lease.keepalive") > 0);
    String doubted = inspect().text("holders.0.key");
    post("lock.break", "{'key':'%s','force':true}", doubted);
    proxy.allow("lease.keepalive");
    assertThat(waiter.get()).isGreaterThan(doubted);
  }
}
