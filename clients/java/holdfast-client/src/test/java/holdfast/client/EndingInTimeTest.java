package holdfast.client;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Clock.Reading;
import holdfast.client.Loss.Reason;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Each kind of work after a freeze, a suspension, a time limit and the drain time. Hours pass for
 * the client but not for the node, so the client must find each deadline without the node's help.
 */
@Isolated("All clients of a JVM share the clock.")
class EndingInTimeTest extends EndingFixture {
  /** 99 % of the TTL, less the margin of two hours. */
  private static final Duration LEASE_DEADLINE = ofMinutes(594 - 120);

  private static final Duration LIMIT = ofHours(5);

  /** 99 % of the limit, less a fifth of the limit. */
  private static final Duration LIMIT_DEADLINE = ofMinutes(297 - 60);

  /** More than the real time that a test may take. */
  private static final Duration MOMENT = ofMinutes(4);

  private final CountDownLatch mayTimersRun = new CountDownLatch(1);

  enum Pause {
    /** The client's clock advances. */
    FREEZE,
    /** Only the wall clock advances. */
    SUSPENSION;

    void last(Duration time) {
      long ms = time.toMillis();
      Clock.LAST.updateAndGet(
          last ->
              this == FREEZE
                  ? new Reading(last.wallMs(), last.awakeMs(), last.sleptMs() + ms)
                  : new Reading(last.wallMs() - ms, last.awakeMs(), last.sleptMs()));
    }
  }

  static Stream<Arguments> kindsAndPauses() {
    return Stream.of(Kind.values())
        .flatMap(kind -> Stream.of(Pause.values()).map(pause -> Arguments.of(kind, pause)));
  }

  /** A keep-alive would report the node's time. */
  @BeforeEach
  void rejectKeepAlives() {
    proxy.reject("lease.keepalive", "UNAVAILABLE");
  }

  @AfterEach
  void resumeTimers() {
    mayTimersRun.countDown();
  }

  private void stopTimers(Work work) {
    var isStopped = new CountDownLatch(2);
    Runnable block =
        () -> {
          isStopped.countDown();
          Threads.await(mayTimersRun, Clock.NEVER);
        };
    work.core().threads.at(0, block);
    work.core().threads.onHelperAt(0, block);
    until(isStopped);
  }

  /** Lets time pass, and returns when the timer has run the tasks that are due. */
  private static void pass(Work work, Duration time) {
    Pause.FREEZE.last(time);
    var done = new CountDownLatch(1);
    work.core().threads.at(Clock.now(), done::countDown);
    work.core().threads.at(0, () -> {}); // The timer could otherwise sleep for a second.
    until(done);
  }

  /** The cluster does not enforce the limit of a run, so a run needs no margin. */
  private static Duration deadlineOfLimit(Kind kind) {
    return kind == Kind.RUN ? LIMIT : LIMIT_DEADLINE;
  }

  @ParameterizedTest
  @MethodSource("kindsAndPauses")
  void aCheckFindsTheLeasesDeadlineBeforeAnyTimer(Kind kind, Pause pause) throws Exception {
    Work work = begin(kind);
    stopTimers(work);
    pause.last(LEASE_DEADLINE.minus(MOMENT));
    assertThat(work.call.hold.remaining()).isPositive().isLessThanOrEqualTo(MOMENT);
    pause.last(MOMENT);

    assertThat(work.call.hold.isHeld()).isFalse();
    resumeTimers();
    work.assertTold(Reason.UNPROVEN);
    assertThat(work.core().renewer.stop()).doesNotContain(work.call.state.lease);
  }

  @ParameterizedTest
  @ValueSource(strings = {"checkHeld", "remaining", "lock", "extend"})
  void everyOtherCheckReadsTheClockToo(String check) throws Exception {
    Work work = begin(check.equals("extend") ? Kind.ITEM : Kind.JDK_LOCK);
    Hold hold = work.call.hold;
    stopTimers(work);
    Pause.SUSPENSION.last(LEASE_DEADLINE);

    switch (check) {
      case "checkHeld" -> ClientFixture.assertLost(Reason.UNPROVEN, hold::checkHeld);
      case "remaining" -> assertThat(hold.remaining()).isZero();
      case "extend" -> ClientFixture.assertLost(Reason.UNPROVEN, ((Item<?>) hold)::extend);
      default -> {
        FencedLock view = client.lock(work.subject).asJdkLock();
        work.call.finishWith(
            unused -> {
              try {
                view.lock();
              } catch (LockLostException e) {
                errors.add(e);
                return;
              }
              view.unlock();
            });
        assertThat(work.thrown()).isInstanceOf(LockLostException.class);
        assertThat(errors).hasSize(1);
      }
    }
  }

  @Test
  void allWorkIsToldAfterASuspensionWithoutACheck() throws Exception {
    List<Work> all = all();
    for (Work work : all) {
      work.begin();
    }
    Pause.SUSPENSION.last(LEASE_DEADLINE);
    for (Work work : all) {
      work.assertTold(Reason.UNPROVEN);
    }
  }

  /** The node still has the lease, so an early release would take the margin from the work. */
  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, ''",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.nack retry",
    "RUN,      lock.release"
  })
  void aMissedDeadlineIsALossThatKeepsTheHoldUntilTheWorkHasStopped(Kind kind, String requests)
      throws Exception {
    Work work = begin(kind);
    pass(work, LEASE_DEADLINE.minus(MOMENT));
    work.assertNotTold();
    pass(work, MOMENT);
    work.assertTold(Reason.UNPROVEN);
    work.call.state.lease.renewed(Clock.now(), List.of()); // A late response changes nothing.
    assertThat(work.call.hold.isHeld()).isFalse();
    assertThat(sent()).isEmpty();
    work.finish();

    assertThat(sent()).isEqualTo(requests);
    work.assertCallerCaught(Reason.UNPROVEN);
    if (kind.isWorker()) {
      work.next().assertNotTold();
    }
    assertThat(errors).isEmpty();
  }

  /** A worker's handler cannot have returned early, so the cluster decides about its result. */
  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, ''",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.ack",
    "RUN,      slot.finish done"
  })
  void aReturnBeforeAnyTimerFailsOnlyTheCallerOfALock(Kind kind, String requests) throws Exception {
    Work work = begin(kind);
    stopTimers(work);
    Pause.FREEZE.last(LEASE_DEADLINE);
    work.finish();

    assertThat(sent()).isEqualTo(requests);
    if (kind.isWorker()) {
      work.assertNotTold();
    } else {
      assertThat(work.thrown()).hasMessageContaining("could not be renewed in time");
    }
  }

  /** The response could be hours old, and the work could have passed on. */
  @ParameterizedTest
  @EnumSource
  void workThatArrivesAfterAPauseWaitsForAKeepAlive(Kind kind) throws Exception {
    var work = new Work(kind);
    var rival = rival().lock(work.subject).acquire();
    client.ping(TTL); // A client that has never had a response gives up at its timeout.
    work.request();
    until(() -> proxy.requests().stream().anyMatch(sent -> sent.contains("\"waitMs\"")));
    Pause.SUSPENSION.last(ofHours(6));
    post("lock.release", "{'key':'" + rival.key() + "'}");
    work.offer();
    awaitRequests("lease.keepalive", proxy.requests("lease.keepalive") + 3);
    assertThat(work.script.started).isEmpty();

    proxy.allow("lease.keepalive");
    assertThat(work.next().call.hold.remaining()).isGreaterThan(LEASE_DEADLINE.minus(MOMENT));
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE,   lock.release",
    "TERM,     lock.release",
    "JDK_LOCK, lock.release",
    "FUNCTION, lock.release",
    "LEADER,   lock.release",
    "ITEM,     queue.nack retry",
    "RUN,      slot.finish failed"
  })
  void aTimeLimitIsToldAndALaterReturnIsNoSuccess(Kind kind, String requests) throws Exception {
    Work work = new Work(kind).limitedTo(LIMIT).begin();
    pass(work, deadlineOfLimit(kind).minus(MOMENT));
    work.assertNotTold();
    pass(work, MOMENT);
    work.assertTold(Reason.EXPIRED);
    assertThat(sent()).isEmpty();
    work.finish();

    assertThat(sent()).isEqualTo(requests);
    work.assertCallerCaught(Reason.EXPIRED);
    if (kind.isClaimed()) {
      assertThat(errors).singleElement().asString().contains("time limit");
    } else if (kind == Kind.LEADER) {
      work.next().assertNotTold();
    }
  }

  @ParameterizedTest
  @MethodSource("kindsAndPauses")
  void aTimeLimitCountsAPause(Kind kind, Pause pause) throws Exception {
    Work work = new Work(kind).limitedTo(LIMIT).begin();
    stopTimers(work);
    pause.last(deadlineOfLimit(kind));

    // Only the timer watches the limit of a run, which cannot pass the run to another worker.
    assertThat(work.call.hold.isHeld()).isEqualTo(kind == Kind.RUN);
    resumeTimers();
    work.assertTold(Reason.EXPIRED);
    boolean isRenewed = work.core().renewer.stop().contains(work.call.state.lease);
    assertThat(isRenewed).as("whether the lease serves further work").isEqualTo(kind.isClaimed());
  }

  @ParameterizedTest
  @CsvSource({
    "ITEM, loss,       queue.ack",
    "RUN,  loss,       slot.finish done",
    "ITEM, time limit, queue.ack",
    "RUN,  time limit, slot.finish failed",
    "ITEM, drain,      queue.nack return",
    "RUN,  drain,      lock.release",
    "ITEM, close,      queue.nack return",
    "RUN,  close,      lock.release"
  })
  void theReturnOfAnUnawareHandlerDependsOnTheOrder(Kind kind, String order, String request)
      throws Exception {
    Work work = new Work(kind).unaware().limitedTo(LIMIT).begin();
    switch (order) {
      case "loss" -> work.call.missDeadline();
      case "time limit" -> pass(work, deadlineOfLimit(kind));
      case "drain" -> work.worker.stop(Duration.ZERO);
      default -> inBackground(client::close);
    }
    until(() -> work.call.state.order() != null);
    work.finish();

    assertThat(sent()).startsWith(request);
    assertThat(work.call.wasInterrupted).isFalse();
  }

  /** An item that always takes too long must use up its attempts. */
  @Test
  void aCloseFailsAStuckItemThatIsPastItsTimeLimit() throws Exception {
    client = connect(builder(proxy.endpoint()).ttl(TTL).margin(Duration.ZERO));
    Work work = new Work(Kind.ITEM).limitedTo(LIMIT).begin();
    pass(work, LIMIT);
    client.close();
    assertThat(sent()).isEqualTo("queue.nack retry + lease.revoke");
  }

  @ParameterizedTest
  @CsvSource({
    "HANDLE, lock.acquire,      false",
    "HANDLE, lock.acquire,      true",
    "LEADER, election.campaign, false",
    "LEADER, election.campaign, true",
    "ITEM,   lease.grant,       false",
    "ITEM,   queue.claim,       true",
    "ITEM,   queue.extend,      true",
    "RUN,    lease.grant,       false"
  })
  void aDeadlineCountsAFreezeBeforeTheResponse(Kind kind, String operation, boolean hasLimit)
      throws Exception {
    Work other = begin(Kind.JDK_LOCK);
    stopTimers(other);
    proxy.beforeNextResponse(operation, () -> Pause.FREEZE.last(ofMinutes(30)));
    Work work = (hasLimit ? new Work(kind).limitedTo(LIMIT) : new Work(kind)).begin();
    if (operation.equals("queue.extend")) {
      ((Item<?>) work.call.hold).extend();
    }

    Duration left = (hasLimit ? LIMIT_DEADLINE : LEASE_DEADLINE).minusMinutes(30);
    assertThat(work.call.hold.remaining()).isCloseTo(left, MOMENT);
  }

  /** The response took longer than the time limit, so the work could have passed on. */
  @ParameterizedTest
  @CsvSource({
    "FUNCTION, lock.acquire,      lease.revoke",
    "LEADER,   election.campaign, lease.revoke",
    "ITEM,     queue.claim,       queue.nack retry"
  })
  void workThatArrivesAfterItsDeadlineDoesNotStart(Kind kind, String operation, String requests)
      throws Exception {
    stopTimers(begin(Kind.JDK_LOCK));
    proxy.beforeNextResponse(operation, () -> Pause.FREEZE.last(LIMIT_DEADLINE.plus(MOMENT)));
    Work work = new Work(kind).limitedTo(LIMIT);
    work.offer();
    work.request();
    until(() -> sent().equals(requests));

    if (kind.isWorker()) {
      work.next().assertNotTold();
    } else {
      assertThat(work.thrown()).isInstanceOf(LockLostException.class);
      assertThat(work.script.started).isEmpty();
    }
  }

  @ParameterizedTest
  @EnumSource
  void aDeadlineInAKeepAliveIsToldAMarginEarly(Kind kind) throws Exception {
    Work work = begin(kind);
    Hold hold = work.call.hold;
    Fields notice =
        kind == Kind.ITEM
            ? Fields.of("token", hold.token())
            : Fields.of("key", hold instanceof Run run ? run.key() : ((Held) hold).key());
    notice = notice.with("reason", "denied").with("inMs", LIMIT.toMillis());
    work.call.state.lease.renewed(Clock.now(), List.of(notice));
    pass(work, ofMinutes(297 - 120).minus(MOMENT));
    work.assertNotTold();
    pass(work, MOMENT);
    work.assertTold(Reason.BROKEN);
  }

  @Test
  void aKeepAliveThatOvertakesAClaimStillSetsItsDeadline() throws Exception {
    Work work = begin(Kind.ITEM);
    Lease lease = work.call.state.lease;
    long token = work.call.hold.token() + 1;
    Fields notice = Fields.of("token", token).with("reason", "denied").with("inMs", 100_000);
    lease.renewed(1000, List.of(notice));
    var later = new HoldState(work.core(), lease, name, token, token, Fields.NONE, 0);
    assertThat(later.limits.first().endMs()).isEqualTo(1000 + 99_000);
  }

  @ParameterizedTest
  @EnumSource(names = {"HANDLE", "TERM", "JDK_LOCK", "FUNCTION", "LEADER"})
  void holdAtMostTellsTheWorkAndReleasesAMarginLater(Kind kind) throws Exception {
    Work work = new Work(kind).holdingAtMost(LIMIT).begin();
    if (kind == Kind.TERM || kind == Kind.LEADER) {
      ((Held) work.call.hold).holdAtMost(LIMIT);
    }
    pass(work, ofHours(4).minus(MOMENT));
    work.assertNotTold();
    stopTimers(work);
    Pause.SUSPENSION.last(MOMENT);
    assertThat(work.call.hold.isHeld()).isFalse();
    resumeTimers();
    work.assertTold(Reason.EXPIRED);
    pass(work, ofHours(1).minus(MOMENT));
    assertThat(rival().lock(work.subject).tryAcquire()).isEmpty();

    // A background thread starts the last wait, possibly after the previous step.
    until(
        () -> {
          pass(work, ofMinutes(10));
          return sent().equals("lock.release");
        });
    work.finish();
    work.assertCallerCaught(Reason.EXPIRED);
  }

  @ParameterizedTest
  @CsvSource({
    "ITEM, false, queue.nack return + lease.revoke",
    "ITEM, true,  queue.nack return + lease.revoke",
    "RUN,  false, lock.release + lease.revoke",
    "RUN,  true,  lock.release + lease.revoke"
  })
  void theEndOfTheDrainTimeIsToldAndGivesTheWorkBack(Kind kind, boolean fails, String requests)
      throws Exception {
    Work work = begin(kind);
    Stream.of(TTL, ofHours(1), TTL).forEach(work.worker::stop); // The shortest time applies.
    until(((BaseWorker) work.worker).claimsEnded);
    pass(work, ofHours(1).minus(MOMENT));
    work.assertNotTold();
    pass(work, MOMENT);
    work.assertTold(Reason.CLOSED);
    assertThat(((BaseWorker) work.worker).isDrainOver()).isTrue();
    assertThat(sent()).isEmpty();
    if (fails) {
      work.call.fail(new IllegalStateException("the statement was cancelled"));
    }
    work.finish();

    awaitStop(work.worker);
    until(() -> sent().equals(requests));
    assertThat(errors).isEmpty();
  }

  @Test
  void theDefaultDrainTimeLimitsAnItemButNotARun() throws Exception {
    Work item = begin(Kind.ITEM);
    Work run = begin(Kind.RUN);
    for (Work work : List.of(item, run)) {
      work.worker.stop();
      until(((BaseWorker) work.worker).claimsEnded);
    }
    pass(item, ofSeconds(30));
    assertThat(((BaseWorker) item.worker).isDrainOver()).isTrue();
    item.assertTold(Reason.CLOSED);
    pass(run, LIMIT);
    assertThat(((BaseWorker) run.worker).isDrainOver()).isFalse();
    run.assertNotTold();
  }

  @ParameterizedTest
  @ValueSource(strings = {"time limit", "loss before the time limit", "loss without a time limit"})
  void aQueueWorkerGivesUpOnlyOnStuckHandlersThatArePastTheTimeLimit(String order)
      throws Exception {
    boolean hasLimit = !order.contains("without");
    Work work = (hasLimit ? new Work(Kind.ITEM).limitedTo(LIMIT) : new Work(Kind.ITEM)).begin();
    if (order.startsWith("loss")) {
      work.call.missDeadline();
    }
    // Each step begins on a background thread, so the test cannot know when to let time pass.
    long beganMs = Clock.now();
    var stuckHours = new AtomicInteger();
    until(
        () -> {
          pass(work, ofHours(2));
          ((BaseWorker) work.worker).changed();
          stuckHours.addAndGet(stuckReports.isEmpty() ? 0 : 2);
          return !work.worker.isRunning() || (!hasLimit && stuckHours.get() > 4 * TTL.toHours());
        });

    assertThat(take(stuckReports)).hasMessageContaining("still running");
    if (hasLimit) {
      assertThat(Clock.now() - beganMs).isGreaterThan(2 * TTL.toMillis());
      assertThatThrownBy(work.worker::await)
          .matches(error -> hasCode(error, "STUCK"))
          .hasMessageContaining("item " + ((Item<?>) work.call.hold).id());
    } else {
      assertThat(work.worker.isRunning()).isTrue();
    }
  }
}
