package holdfast.client;

import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Loss.Reason;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QueueStopTest extends QueueFixture {
  @Test
  void letsAHandlerFinishWithinTheDrainTimeAndRevokesTheLeaseLast() throws Exception {
    Worker worker = start(worker().concurrency(2));
    var call = begin();
    worker.stop();
    until(((BaseWorker) worker).claimsEnded);
    push();
    assertThat(call.hold.isHeld()).isTrue();
    assertThat(worker.isRunning()).isTrue();
    call.finish();
    awaitStop(worker);
    assertThat(items().list("items")).hasSize(1);
    assertReturned();
    until(() -> !hasLease(call));
    assertThat(errors).isEmpty();
  }

  @Test
  void returnsAnItemThatTheCancelledClaimHasGot() throws Exception {
    Worker worker = claimUnknowingly("queue.claim", worker(), this::push, "UNAVAILABLE");
    worker.stop();
    proxy.allow("queue.claim");
    awaitStop(worker);
    assertThat(script.started).isEmpty();
    assertReturned();
  }

  @Test
  void keepsTheJvmRunningWhileItTriesToRevokeItsLease() throws Exception {
    proxy.reject("queue.claim", "INVALID_PARAMETER");
    proxy.reject("lease.revoke", "UNAVAILABLE");
    var threads = new LinkedBlockingQueue<Thread>();
    worker().onError(error -> threads.add(Thread.currentThread())).start();
    Thread thread = take(threads);
    assertThat(thread.isDaemon()).isFalse();
    thread.join();
    assertThat(proxy.requests("lease.revoke")).isGreaterThan(1);
    proxy.allow("lease.revoke");
  }

  @Test
  void canBeClosedByItsHandler() throws Exception {
    Worker worker = start(worker());
    begin().finishWith(item -> worker.close());
    awaitStop(worker);
    assertThat(items().list("items")).isEmpty();
  }

  @Test
  void canBeClosedByItsErrorListener() {
    proxy.reject("queue.claim", "INVALID_PARAMETER");
    var worker = new CompletableFuture<Worker>();
    worker.complete(worker().onError(error -> worker.join().close()).start());
    assertThatThrownBy(() -> awaitStop(worker.join()))
        .matches(error -> hasCode(error, "INVALID_PARAMETER"));
  }

  @Test
  void retriesWithoutAccessUnlessItIsAwaited() throws Exception {
    proxy.reject("queue.claim", "PERMISSION_DENIED");
    Worker worker = start(worker());
    awaitRequests("queue.claim", 2);
    assertThat(errors).singleElement().matches(error -> hasCode(error, "PERMISSION_DENIED"));
    proxy.allow("queue.claim");
    begin().finish();
    proxy.reject("queue.claim", "PERMISSION_DENIED");
    assertThatThrownBy(worker::await).matches(error -> hasCode(error, "PERMISSION_DENIED"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closingTheClientWaitsForTheHandlerAndReturnsItsItem(boolean interrupts) throws Exception {
    Worker worker = start(worker().interruptOnLoss(interrupts));
    var call = begin();
    var closed = inBackground(hf::close);
    until(() -> call.state.order() != null && call.wasInterrupted == interrupts);
    call.finishWith(item -> hf.kv().put(name, "progress", WriteOption.heldBy(item)));
    until(closed);
    assertThat(rival().kv().get(name)).isPresent();
    assertReturned();
    awaitStop(worker);
    assertThatThrownBy(() -> worker().start()).matches(error -> hasCode(error, "CLOSED"));
  }

  @Test
  void aStuckHandlerKeepsItsItemUntilTheClientIsClosed() throws Exception {
    Holdfast client = impatient();
    Worker worker = start(client.queue(name, Codec.text()).worker(script).ttl(LONG).drain(ZERO));
    var call = begin();
    worker.close();
    assertThat(take(stuckReports)).hasMessageContaining("item " + call.hold.id());
    assertThat(worker.isRunning()).isTrue();
    assertThat(items().text("items.0.state")).isEqualTo("claimed");
    client.close();
    assertReturned();
    awaitStop(worker);
  }

  @Test
  void drainStopsEveryWorkerAndLeavesTheClientUsable() throws Exception {
    var leaders = new Script<Leadership>();
    List<Worker> workers =
        List.of(
            start(worker()),
            start(hf.job(name).cron(JobTest.RARELY).worker(run -> {})),
            start(hf.election(name + "-leader").worker("a", leaders)));
    var leader = leaders.next();
    var call = begin();
    var drained = inBackground(() -> hf.drain(LONG));
    assertThat(leader.awaitInterrupt()).isEqualTo(Reason.CLOSED);
    leader.finish();
    awaitStop(workers.get(2));
    assertThat(drained.getCount()).isOne();
    call.finish();
    until(drained);
    assertThat(workers).noneMatch(Worker::isRunning);
    assertThat(items().list("items")).isEmpty();
    queue.push("b");
  }
}
