package holdfast.client;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Loss.Reason;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QueueLossTest extends QueueFixture {
  @Test
  void countsTheAttemptAndRetriesAtOnceAfterAMissedDeadline() throws Exception {
    configure("'retryMs':600000");
    start(worker());
    var call = begin();
    call.missDeadline();
    call.awaitInterrupt();
    assertThat(items().text("items.0.state")).isEqualTo("claimed");
    call.finish();
    var retry = script.next();
    assertThat(retry.hold.attempt()).isEqualTo(2);
    assertThat(retry.state.lease).isNotSameAs(call.state.lease);
    assertThat(errors).isEmpty();
  }

  @Test
  void continuesOnANewLeaseAfterARevocation() throws Exception {
    configure("'retryMs':1");
    start(worker().concurrency(2));
    var call = begin();
    revokeLease(call);
    assertThat(call.awaitInterrupt()).isEqualTo(Reason.REVOKED);
    call.fail(new InterruptedException());
    call.awaitSettled();
    script.next().finish();
    awaitEmpty();
    assertThat(errors).isEmpty();
  }

  @Test
  void tellsOnlyTheHandlerOfAPurgedItem() throws Exception {
    start(worker().ttl(ofSeconds(9)).concurrency(2));
    var purged = begin();
    var kept = begin();
    post("queue.purge", "{'name':'NAME','ids':[" + purged.hold.id() + "]}");
    assertThat(purged.awaitInterrupt()).isEqualTo(Reason.EXPIRED);
    assertThat(kept.hold.isHeld()).isTrue();
    assertThatThrownBy(purged.hold::ack).isInstanceOf(LockLostException.class);
  }

  @Test
  void reportsAnAcknowledgementThatCameTooLateAndContinues() throws Exception {
    start(worker());
    var call = begin();
    post("queue.purge", "{'name':'NAME','ids':[" + call.hold.id() + "]}");
    call.finish();
    assertThat(take(errors)).isInstanceOf(LockLostException.class);
    assertThat(begin().state.lease).isSameAs(call.state.lease);
  }

  @Test
  void extendsTheTimeLimitAndFailsTheAttemptWhenItIsReached() throws Exception {
    configure("'maxRunMs':60000,'retryMs':600000");
    start(worker());
    var call = begin();
    assertThat(call.hold.remaining()).isLessThan(ofMinutes(1));
    configure("'maxRunMs':0");
    call.hold.extend();
    assertThat(call.hold.remaining()).isGreaterThan(ofMinutes(1));
    // The client reaches this limit long before the cluster could end the claim.
    call.state.limitTo(1);
    call.awaitInterrupt();
    assertThatThrownBy(call.hold::extend).isInstanceOf(LockLostException.class);
    call.finish();
    call.awaitSettled();
    assertThat(items().text("items.0.error")).contains("maxRunMs");
    assertThat(take(errors)).hasMessageContaining("time limit");
  }

  @Test
  void letsAHandlerAcknowledgeAfterTheOrderOnAnInterruptedThread() throws Exception {
    start(worker());
    var call = begin();
    call.missDeadline();
    call.awaitInterrupt();
    call.finishWith(
        item -> {
          Thread.currentThread().interrupt();
          item.ack();
        });
    call.awaitSettled();
    assertThat(items().list("items")).isEmpty();
    assertThat(proxy.requests("queue.nack")).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"nothing", "isHeld", "remaining", "onLost", "end of the drain time"})
  void acknowledgesAfterALossOnlyIfTheHandlerCannotHaveNoticed(String what) throws Exception {
    Worker worker = start(worker().interruptOnLoss(false));
    var call = begin();
    call.missDeadline();
    switch (what) {
      case "isHeld" -> assertThat(call.hold.isHeld()).isFalse();
      case "remaining" -> assertThat(call.hold.remaining()).isZero();
      case "onLost" -> call.hold.onLost(loss -> {});
      case "end of the drain time" -> worker.stop(ZERO);
      default -> {}
    }
    call.finishWith(item -> call.wasInterrupted |= Thread.interrupted());
    call.awaitSettled();
    assertThat(call.wasInterrupted).isFalse();
    assertThat(items().list("items")).hasSize(what.equals("nothing") ? 0 : 1);
  }
}
