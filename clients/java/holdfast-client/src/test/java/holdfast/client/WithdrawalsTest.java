package holdfast.client;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.testing.TcpProxy;
import java.util.Arrays;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class WithdrawalsTest extends ClientFixture {
  private final TcpProxy proxy = proxy();

  /** Abandons a request whose withdrawal lasts until the proxy allows revocations. */
  private Holdfast withWithdrawal(HoldfastBuilder builder) throws Exception {
    Holdfast hf = connect(builder.endpoints(proxy.endpoint()));
    client().lock(name).acquire();
    proxy.reject("lease.revoke", "UNAVAILABLE");
    Task<Held> abandoned = queued(hf.lock(name).ttl(ofMinutes(10))::acquire);
    abandoned.thread.interrupt();
    assertThat(abandoned.failure()).isInstanceOf(InterruptedException.class);
    long overdueAtMs = Clock.now() + 1000;
    eventually().until(() -> Clock.now() >= overdueAtMs);
    return hf;
  }

  private Task<Held> heldBack(Holdfast hf, String lock) {
    Task<Held> task = inBackground(hf.lock(lock)::acquire);
    eventually().until(() -> task.thread.getStackTrace(), WithdrawalsTest::waitsForAdmission);
    return task;
  }

  private static boolean waitsForAdmission(StackTraceElement[] stack) {
    return stack.length > 0
        && stack[0].getMethodName().equals("park")
        && Arrays.toString(stack).contains("awaitAdmission");
  }

  @Test
  void aWithdrawalHoldsBackOneRequest() throws Exception {
    Holdfast hf = withWithdrawal(builder());
    Task<Held> first = heldBack(hf, name + "-first");
    hf.lock(name + "-second").acquire().close();
    assertThat(proxy.requests()).noneMatch(request -> request.contains(name + "-first"));
    proxy.allow("lease.revoke");
    assertThat(first.get().isHeld()).isTrue();
  }

  @Test
  void withdrawalsHoldBackRequestsFromASlowOneUntilAQuickOne() {
    var withdrawals = new Withdrawals();
    var admitted = new CountDownLatch(1);
    var slow = withdrawals.begin();
    long overdueAtMs = Clock.now() + 1000;
    eventually().until(() -> Clock.now() >= overdueAtMs);
    withdrawals.end(slow);
    var next = withdrawals.begin();
    assertThat(withdrawals.follow(admitted)).isSameAs(next);
    withdrawals.end(next);
    assertThat(admitted.getCount()).isZero();
    // A pause of this thread can make an attempt look slow.
    eventually()
        .until(
            () -> {
              withdrawals.end(withdrawals.begin());
              var prompt = withdrawals.begin();
              boolean isAdmitted = withdrawals.follow(admitted) == null;
              withdrawals.end(prompt);
              return isAdmitted;
            });
  }

  @Test
  void aRequestThatTimesOutIsNeverSent() throws Exception {
    Holdfast hf = withWithdrawal(builder().timeout(ofSeconds(5)));
    for (int attempt = 0; attempt < 2; attempt++) {
      var failure = assertThrows(HoldfastException.class, hf.lock(name + "-late")::tryAcquire);
      assertThat(failure.code()).isEqualTo("UNAVAILABLE");
    }
    assertThat(proxy.requests()).noneMatch(request -> request.contains(name + "-late"));
    proxy.allow("lease.revoke");
  }

  @Test
  void aCandidateThatIsHeldBackCanStop() throws Exception {
    Holdfast hf = withWithdrawal(builder());
    Worker worker = hf.election(name + "-election").worker("a", term -> {}).start();
    eventually()
        .until(
            () ->
                Thread.getAllStackTraces().values().stream()
                    .map(Arrays::toString)
                    .anyMatch(stack -> stack.matches(".*awaitAdmission.*LeaderWorker.*")));
    worker.stop();
    eventually().until(() -> !worker.isRunning());
    proxy.allow("lease.revoke");
  }

  @Test
  void closingFailsARequestThatIsHeldBack() throws Exception {
    Holdfast hf = withWithdrawal(builder());
    Task<Held> waiting = heldBack(hf, name + "-next");
    hf.close();
    assertThat(waiting.failure()).hasMessageContaining("closed");
  }
}
