package holdfast.client;

import static holdfast.client.WorkerStatus.State.FAILING;
import static holdfast.client.WorkerStatus.State.RUNNING;
import static holdfast.client.WorkerStatus.State.STOPPED;
import static org.assertj.core.api.Assertions.assertThat;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** Workers that continue after errors, managed workers, and the health of workers. */
class ContinuingWorkerTest extends QueueFixture {
  private final Script<Leadership> terms = new Script<>();

  private WorkerBuilder leader() {
    return hf.election(name).worker("a", terms);
  }

  private List<WorkerStatus.State> states() {
    return hf.workers().stream().map(WorkerStatus::state).toList();
  }

  @Test
  void leaderReportsAnErrorPausesAndCampaignsAgain() throws Exception {
    start(leader().continueOnError(true));
    Invocation<Leadership> first = terms.next();
    var failure = new SQLException("the database is restarting");
    long failedAtMs = Clock.now();
    first.fail(failure);
    assertThat(take(errors)).isSameAs(failure);
    assertThat(terms.next().hold.token()).isGreaterThan(first.hold.token());
    assertThat(Clock.now() - failedAtMs).isGreaterThanOrEqualTo(1000);
    assertThat(states()).containsExactly(RUNNING);
  }

  @Test
  void leaderTellsTheClusterItsErrorBeforeItResigns() throws Exception {
    var seen = new AtomicReference<String>();
    proxy.beforeNextResponse(
        "lock.annotate",
        () -> seen.set(String.valueOf(hf.call("lock.inspect", Map.of("name", name)))));
    start(leader().continueOnError(true));
    terms.next().fail(new SQLException("timeout"));
    take(errors);
    assertThat(seen.get()).contains("the holder failed: java.sql.SQLException: timeout");
  }

  @Test
  void queueWorkerOutlastsARejectedClaim() throws Exception {
    proxy.reject("queue.claim", "INVALID_PARAMETER");
    start(worker().continueOnError(true));
    assertThat(take(errors)).matches(error -> hasCode(error, "INVALID_PARAMETER"));
    until(() -> states().equals(List.of(FAILING)));
    assertThat(errors).isEmpty();
    proxy.allow("queue.claim");
    begin();
    assertThat(states()).containsExactly(RUNNING);
  }

  @Test
  void queueWorkerOutlastsAThreadThatCannotStart() throws Exception {
    var isFirst = new AtomicBoolean(true);
    start(
        worker()
            .continueOnError(true)
            .threadFactory(task -> isFirst.getAndSet(false) ? null : new Thread(task)));
    assertThat(begin().hold.attempt()).isOne();
    assertThat(take(errors)).hasMessageContaining("could not be started");
  }

  @Test
  void managedJobWorkerReportsARejectedDefinition() throws Exception {
    WorkerBuilder job = hf.job(name).cron("never").worker(run -> {}).onError(errors::add);
    Worker worker = job.declare().startManaged().orElseThrow();
    assertThat(take(errors)).isInstanceOf(HoldfastException.class);
    awaitRequests("job.define", 2);
    assertThat(worker.isRunning()).isTrue();
  }

  @Test
  void managedLeaderThatReturnsIsListedAsStopped() throws Exception {
    Worker worker = leader().declare().startManaged().orElseThrow();
    terms.next().finish();
    until(() -> !worker.isRunning());
    assertThat(states()).containsExactly(STOPPED);
    worker.close();
    assertThat(states()).isEmpty();
  }

  @Test
  void failedWorkerIsListedUntilAnotherReplacesIt() throws Exception {
    Worker failed = leader().continueOnError(false).declare().startManaged().orElseThrow();
    terms.next().fail(new SQLException());
    until(() -> !failed.isRunning());
    assertThat(states()).containsExactly(STOPPED);
    Worker second = start(leader());
    assertThat(states()).containsExactly(RUNNING);
    terms.next().finish();
    awaitStop(second);
    assertThat(states()).isEmpty();
  }

  @Test
  void declaredWorkerStartsAgainOnlyAfterItHasStopped() {
    DeclaredWorker declared = worker().declare();
    assertThat(states()).isEmpty();
    Worker first = declared.startManaged().orElseThrow();
    assertThat(declared.startManaged()).isEmpty();
    first.close();
    assertThat(declared.startManaged().orElseThrow().isRunning()).isTrue();
  }

  @Test
  void onlyDifferentItemsMakeAWorkerUnhealthy() throws Exception {
    configure("'retryMs':1,'maxAttempts':3");
    start(worker());
    push();
    for (int attempt = 1; attempt <= 3; attempt++) {
      failAndSettle(script.next());
    }
    assertThat(states()).containsExactly(RUNNING);
    configure("'maxAttempts':1");
    failAndSettle(begin());
    failAndSettle(begin());
    assertThat(states()).containsExactly(FAILING);
    begin().finish();
    until(() -> states().equals(List.of(RUNNING)));
  }

  @Test
  void permanentFailuresAreNotRetriedAndKeepTheWorkerHealthy() throws Exception {
    start(worker());
    begin().finishWith(item -> item.failPermanently("invalid"));
    for (int i = 0; i < 3; i++) {
      begin().fail(new IllegalStateException(new PermanentFailureException("invalid")));
    }
    until(() -> post("queue.inspect", "{'name':'NAME'}").number("dead") == 4);
    assertThat(items().text("items.0.error")).isEqualTo("invalid");
    assertThat(states()).containsExactly(RUNNING);
  }

  @Test
  void stuckLeaderIsUnhealthy() throws Exception {
    start(impatient().election(name).worker("a", terms));
    Invocation<Leadership> term = terms.next();
    WorkerList workers = ((BaseHold) term.hold).core.workerList;
    term.missDeadline();
    take(stuckReports);
    assertThat(workers.statuses().get(0).state()).isEqualTo(FAILING);
    term.finish();
    until(() -> workers.statuses().get(0).state() == RUNNING);
  }

  @Test
  void leaderIsUnhealthyAfterTwoFailedTermsUntilItReportsProgress() throws Exception {
    proxy.reject("lock.inspect", "UNAVAILABLE");
    start(leader().continueOnError(true));
    terms.next().fail(new SQLException());
    terms.next().fail(new SQLException());
    Leadership third = terms.next().hold;
    assertThat(states()).containsExactly(FAILING);
    progressUntilHealthy(third);
  }

  @Test
  void termThatEndsWithoutAFailureMakesALeaderHealthy() throws Exception {
    start(leader().continueOnError(true));
    terms.next().fail(new SQLException());
    terms.next().fail(new SQLException());
    Invocation<Leadership> third = terms.next();
    revokeLease(third);
    third.fail(new InterruptedException());
    terms.next();
    assertThat(states()).containsExactly(RUNNING);
    until(() -> !isFollowing());
  }

  @Test
  void failedCandidateFollowsTheTermsOfOtherCandidates() throws Exception {
    failAndStayACandidate();
    Election rivals = rival().election(name);
    Leadership brief = rivals.campaign("b");
    proxy.allow("lock.inspect");
    awaitRequests("lock.inspect", proxy.requests("lock.inspect") + 2);
    assertThat(states()).containsExactly(RUNNING);
    brief.close();
    try (Leadership next = rivals.campaign("c")) {
      until(() -> states().equals(List.of(FAILING)));
      progressUntilHealthy(next);
    }
  }

  @Test
  void stoppedCandidateFollowsNoTerms() throws Exception {
    failAndStayACandidate().close();
    until(() -> !isFollowing());
  }

  /** Also makes the candidate's first look at the election fail. */
  private Worker failAndStayACandidate() throws InterruptedException {
    Worker worker = start(leader().continueOnError(true));
    Invocation<Leadership> own = terms.next();
    proxy.reject("election.campaign", "UNAVAILABLE");
    proxy.reject("lock.inspect", "PERMISSION_DENIED");
    own.fail(new SQLException());
    awaitRequests("lock.inspect", 2);
    assertThat(isFollowing()).isTrue();
    return worker;
  }

  private boolean isFollowing() {
    return Thread.getAllStackTraces().keySet().stream()
        .anyMatch(thread -> thread.getName().endsWith("successors of election " + name));
  }

  private void progressUntilHealthy(Leadership term) {
    long beganMs = Clock.now();
    until(
        () -> {
          term.progress("relayed until " + Clock.now());
          return states().equals(List.of(RUNNING));
        });
    assertThat(Clock.now() - beganMs).isLessThan(TermSeries.MIN_TRIAL_MS / 2);
  }

  @Test
  void failuresExpire() {
    var series = new FailureSeries();
    var error = new SQLException();
    assertThat(List.of(1, 2, 3, 4, 5).stream().map(n -> series.addBeforeRetry(error)))
        .containsExactly(1000L, 2000L, 4000L, 8000L, 10_000L);
    assertThat(series.current()).contains(error);
    series.add("last", error, 0);
    assertThat(series.current()).isEmpty();
  }

  private static void failAndSettle(Invocation<?> invocation) {
    invocation.fail(new SQLException());
    invocation.awaitSettled();
  }
}
