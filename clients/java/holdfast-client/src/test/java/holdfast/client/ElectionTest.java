package holdfast.client;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Loss.Reason;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ElectionTest extends WorkerFixture {
  private final Election election = hf.election(name);
  private final Script<Leadership> script = new Script<>();

  private Object leader() {
    return post("election.leader", "{'name':'NAME'}").get("leader.value");
  }

  @Test
  void campaignsForOneTerm() throws Exception {
    assertThat(election.leader()).isEmpty();
    try (Leadership term =
        connect(builder(proxy.endpoint()).owner("ana")).election(name).campaign("ä")) {
      assertThat(election.leader()).hasValue(new Election.Leader("ä", term.token(), "ana"));
      term.proclaim("b");
      assertThat(leader()).isEqualTo("b");
    }
    assertThat(election.leader()).isEmpty();
  }

  @Test
  void resignsAndStopsWhenTheFunctionReturns() throws Exception {
    Worker worker = start(election.worker("a", script));
    var first = script.next();
    start(election.worker("b", script));
    awaitRequests("election.campaign", 2);
    assertThat(leader()).isEqualTo("a");
    first.finish();
    awaitStop(worker);
    assertThat(script.next().hold.token()).isGreaterThan(first.hold.token());
    assertThat(leader()).isEqualTo("b");
    assertThat(errors).isEmpty();
  }

  @Test
  void campaignsAgainAfterAPauseIfTheFunctionFailsFromAnOutage() throws Exception {
    Holdfast client = impatient();
    start(election.worker("a", script));
    proxy.reject("kv.put", "UNAVAILABLE");
    var failedAtMs = new LinkedBlockingQueue<Long>();
    script
        .next()
        .finishWith(
            term -> {
              try {
                client.kv().put(name + "-state", "x");
              } catch (HoldfastException e) {
                failedAtMs.add(Clock.now());
                throw new IllegalStateException("wrapped", e);
              }
            });
    script.next();
    assertThat(Clock.now() - take(failedAtMs)).isGreaterThanOrEqualTo(1000);
    assertThat(errors).singleElement().extracting(Throwable::getMessage).isEqualTo("wrapped");
  }

  @ParameterizedTest
  @ValueSource(strings = {"returns", "rethrows the interrupt", "fails"})
  void campaignsAgainAfterALossOnlyWhenTheFunction(String ending) throws Exception {
    Worker worker = start(election.worker("a", script));
    var first = script.next();
    first.missDeadline();
    first.awaitInterrupt();
    ((BaseWorker) worker).changed(); // The worker would otherwise look only a second later.
    revokeLease(first);
    rival().lock(name).waitAtMost(ofSeconds(30)).acquire().close();
    assertThat(proxy.requests("election.campaign")).isOne();
    switch (ending) {
      case "returns" -> first.finish();
      case "fails" -> first.fail(new IllegalStateException("the statement was cancelled"));
      default -> first.fail(new InterruptedException());
    }
    assertThat(script.next().hold.token()).isGreaterThan(first.hold.token());
    assertThat(errors).hasSize(ending.equals("fails") ? 1 : 0);
  }

  @Test
  void campaignsAgainIfAFencedWriteFindsTheLossFirst() throws Exception {
    start(election.worker("a", script));
    var first = script.next();
    revokeLease(first);
    first.finishWith(term -> hf.kv().put(name + "-state", "x", WriteOption.heldBy(term)));
    script.next();
    assertThat(errors).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"worker", "client"})
  void resignsOnlyAfterTheFunctionHasReturnedWhenClosingThe(String closed) throws Exception {
    Worker worker = start(election.worker("a", script));
    var term = script.next();
    var stopped = inBackground(closed.equals("client") ? hf::close : worker::close);
    assertThat(term.awaitInterrupt()).isEqualTo(Reason.CLOSED);
    assertThat(leader()).isEqualTo("a");
    term.fail(new InterruptedException());
    until(stopped);
    assertThat(leader()).isNull();
    awaitStop(worker);
    assertThat(errors).isEmpty();
  }

  @Test
  void withdrawsItsCampaignWhenItStops() throws Exception {
    Leadership term = rival().election(name).campaign("b");
    Worker worker = start(election.worker("a", script));
    until(() -> post("lock.inspect", "{'name':'NAME'}").get("waiters.0") != null);
    worker.stop();
    awaitStop(worker);
    term.close();
    until(() -> leader() == null);
    assertThat(script.started).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"UNAVAILABLE", "STATE_FULL"})
  void keepsCampaigningBeforeItsFirstTermAfter(String code) throws Exception {
    proxy.reject("election.campaign", code);
    start(election.worker("a", script));
    awaitRequests("election.campaign", 1);
    proxy.allow("election.campaign");
    script.next();
    assertThat(errors).isEmpty();
  }
}
