package holdfast.client;

import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Loss.Reason;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Each kind of work after a return, a failure, a loss, a drain and a close. */
class EndingTest extends EndingFixture {
  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, lock.release",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.ack",
    "RUN,      slot.finish done"
  })
  void aReturnIsRecordedAndIsNoLoss(Kind kind, String requests) throws Exception {
    Work work = begin(kind);
    assertThat(work.call.hold.isHeld()).isTrue();
    assertThat(sent()).isEmpty();
    work.finish();

    assertThat(sent()).isEqualTo(requests);
    work.assertNotTold();
    assertThat(work.call.hold.isHeld()).isFalse();
    if (kind.isClaimed()) {
      work.offer();
      work.next();
    } else if (kind == Kind.LEADER) {
      awaitStop(work.worker);
    } else {
      assertThat(work.thrown()).isNull();
    }
    assertThat(errors).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   false, lock.release",
    "TERM,     false, lock.release",
    "JDK_LOCK, false, lock.release",
    "FUNCTION, false, lock.release",
    "FUNCTION, true,  lock.release",
    "LEADER,   false, lock.release",
    "LEADER,   true,  lock.release",
    "ITEM,     false, queue.nack retry",
    "RUN,      false, job.attach + slot.finish failed"
  })
  void aFailureIsReportedAndIsNoLoss(Kind kind, boolean isError, String requests) throws Exception {
    Work work = begin(kind);
    Throwable failure = isError ? new LinkageError("bug") : new IllegalStateException("bug");
    work.call.finishWith(
        unused -> {
          if (failure instanceof Error error) {
            throw error;
          }
          throw (Exception) failure;
        });
    work.call.awaitSettled();

    assertThat(sent()).isEqualTo(requests);
    work.assertNotTold();
    assertThat(work.call.hold.isHeld()).isFalse();
    if (kind.isClaimed()) {
      assertThat(errors).containsExactly(failure);
      work.offer();
      work.next();
    } else if (kind == Kind.LEADER) {
      assertThatThrownBy(() -> awaitStop(work.worker)).hasCause(failure);
      assertThat(take(errors)).hasCause(failure);
    } else {
      assertThat(work.thrown()).isSameAs(failure);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, ''",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.nack return",
    "RUN,      lock.release"
  })
  void aLossIsToldAndALaterReturnIsNoSuccess(Kind kind, String requests) throws Exception {
    Work work = begin(kind);
    revokeLease(work.call);
    work.call.state.lease.prove();
    work.assertTold(Reason.REVOKED);
    assertThat(sent()).isEmpty();
    work.finish();

    assertThat(sent()).isEqualTo(requests);
    work.assertCallerCaught(Reason.REVOKED);
    if (kind.isWorker()) {
      Invocation<Hold> lost = work.call;
      assertThat(work.next().call.hold.token()).isGreaterThan(lost.hold.token());
      assertThat(work.call.hold.isHeld()).isTrue();
    }
    assertThat(errors).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"HANDLE", "TERM", "JDK_LOCK", "FUNCTION", "LEADER"})
  void theReleaseFindsALossThatNoKeepAliveHasReported(Kind kind) throws Exception {
    Work work = begin(kind);
    revokeLease(work.call);
    work.finish();

    if (kind == Kind.LEADER) {
      work.next();
    } else {
      assertThat(work.thrown()).isInstanceOf(LockLostException.class);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, lock.release",
    "FUNCTION, lock.release"
  })
  void aDrainIgnoresWorkWithoutAWorker(Kind kind, String requests) throws Exception {
    Work work = begin(kind);
    client.drain(ZERO);
    assertThat(work.call.hold.isHeld()).isTrue();
    work.finish();

    assertThat(work.thrown()).isNull();
    assertThat(sent()).isEqualTo(requests);
  }

  @ParameterizedTest
  @CsvSource({
    "LEADER, lock.release",
    "ITEM,   queue.ack + lease.revoke",
    "RUN,    slot.finish done + lease.revoke"
  })
  void aDrainStopsALeaderAndLetsOtherHandlersFinish(Kind kind, String requests) throws Exception {
    Work work = begin(kind);
    CountDownLatch drained = inBackground(() -> client.drain(TTL));
    until(((BaseWorker) work.worker).claimsEnded);
    work.offer();
    if (kind == Kind.LEADER) {
      work.assertTold(Reason.CLOSED);
    } else {
      work.assertNotTold();
    }
    assertThat(sent()).isEmpty();
    assertThat(drained.getCount()).isOne();
    work.finish();

    until(drained);
    assertThat(work.worker.isRunning()).isFalse();
    until(() -> sent().equals(requests));
    assertThat(work.script.started).isEmpty();
    assertThat(errors).isEmpty();
    client.kv().put(name, "the client stays usable");
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, lock.release",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.nack return + lease.revoke",
    "RUN,      lock.release + lease.revoke"
  })
  void aCloseTellsTheWorkAndKeepsItsHoldUntilItHasStopped(Kind kind, String requests)
      throws Exception {
    Work work = begin(kind);
    CountDownLatch closed = inBackground(client::close);
    work.assertTold(Reason.CLOSED);
    until(work.call.state.lease.prove());
    work.writeFenced();
    assertThat(sent()).isEmpty();
    assertThat(closed.getCount()).isOne();
    work.finish();

    until(closed);
    assertThat(sent()).isEqualTo(requests);
    work.assertCallerCaught(Reason.CLOSED);
    if (kind.isWorker()) {
      awaitStop(work.worker);
    }
    assertThat(errors).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release, lock.release",
    "TERM,     lock.release, lock.release",
    "JDK_LOCK, lock.release, lock.release",
    "FUNCTION, lock.release, lock.release",
    "LEADER,   lock.release, lock.release",
    "ITEM,     queue.ack,    queue.ack + lease.revoke",
    "RUN,      slot.finish,  slot.finish done + lease.revoke"
  })
  void aCloseWaitsForTheResultOfFinishedWork(Kind kind, String operation, String requests)
      throws Exception {
    Work work = begin(kind);
    proxy.reject(operation, "UNAVAILABLE");
    work.call.finish();
    awaitRequests(operation, 1);
    var closing = new Thread(client::close);
    closing.start();
    until(() -> closing.getState() == Thread.State.TIMED_WAITING || !closing.isAlive());
    int attempts = proxy.requests(operation);
    until(() -> proxy.requests(operation) > attempts || !closing.isAlive());
    assertThat(closing.isAlive()).isTrue();
    assertThat(proxy.requests("lease.revoke")).isZero();
    proxy.allow(operation);

    closing.join();
    assertThat(sent()).isEqualTo(requests);
    work.assertNotTold();
    assertThat(errors).isEmpty();
  }

  @Test
  void aCloseGivesUpAllWorkThatIgnoresItAfterTheStopTime() throws Exception {
    client = connect(builder(proxy.endpoint()).ttl(TTL).margin(ZERO));
    List<Work> all = all();
    for (Work work : all) {
      work.begin();
    }
    long closedAtMs = Clock.now();
    CountDownLatch closed = inBackground(client::close);
    until(() -> !sent().isEmpty());
    assertThat(Clock.now() - closedAtMs).isGreaterThanOrEqualTo(2000);

    until(closed);
    assertThat(sent()).isEqualTo("queue.nack return" + " + lease.revoke".repeat(all.size()));
    for (Work work : all) {
      work.assertTold(Reason.CLOSED);
      until(() -> !hasLease(work.call));
    }
  }

  /** A revocation would cost the item an attempt, even if the item is finished or not started. */
  @ParameterizedTest
  @CsvSource({"queue.ack, 5000", "queue.nack, 5000", "queue.claim, 2000"})
  void aCloseRevokesTheLeaseOnlyAfterRetrying(String operation, long atLeastMs) throws Exception {
    client = connect(builder(proxy.endpoint()).ttl(TTL).margin(ZERO));
    if (operation.equals("queue.claim")) {
      var work = new Work(Kind.ITEM);
      claimUnknowingly(
          operation, client.queue(work.subject).worker(item -> {}), work::offer, "UNAVAILABLE");
    } else {
      Work work = begin(Kind.ITEM);
      proxy.reject(operation, "UNAVAILABLE");
      if (operation.equals("queue.ack")) {
        work.call.finish();
        awaitRequests(operation, 1);
      }
    }
    long closedAtMs = Clock.now();
    CountDownLatch closed = inBackground(client::close);
    awaitRequests("lease.revoke", 1);
    assertThat(Clock.now() - closedAtMs).isGreaterThanOrEqualTo(atLeastMs);
    until(closed);
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE, lock.acquire",
    "LEADER, election.campaign",
    "ITEM, queue.claim",
    "RUN, job.claim"
  })
  void aWaitContinuesIfTheClusterHasForgottenItsLease(Kind kind, String operation)
      throws Exception {
    proxy.reject(operation, "NO_SUCH_LEASE");
    var work = new Work(kind);
    work.request();
    awaitRequests(operation, 2);
    proxy.allow(operation);
    work.offer();
    work.next().writeFenced();
    assertThat(errors).isEmpty();
  }

  @Test
  void aLockIsRequestedAgainIfItsGrantHasExpiredBeforeTheResponse() throws Exception {
    client = connect(builder(proxy.endpoint()).ttl(Duration.ofSeconds(1)));
    proxy.beforeNextResponse(
        "lock.acquire",
        () -> {
          proxy.reject("lock.acquire", "UNAVAILABLE");
          proxy.cut();
        });
    var work = new Work(Kind.HANDLE);
    work.request();
    until(() -> !work.ask("lock.inspect", "").list("recent").isEmpty());
    assertThat(work.script.started).isEmpty();
    proxy.allow("lock.acquire");
    work.next();
  }

  /** A response can arrive just before the close, which then does not know of the hold. */
  @Test
  void noWorkStartsAfterAClose() throws Exception {
    Work work = begin(Kind.HANDLE);
    work.finish();
    client.close();
    var late = new HoldState(work.core(), work.call.state.lease, name, name, 1, Fields.NONE, 0);
    assertThat(late.start()).extracting(Loss::reason).isEqualTo(Reason.CLOSED);
  }
}
