package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QueueOutageTest extends QueueFixture {
  @ParameterizedTest
  @ValueSource(strings = {"queue.push", "queue.claim", "queue.ack"})
  void processesAnItemOnceDespiteADroppedResponse(String operation) throws Exception {
    proxy.dropNextResponse(operation);
    queue.push("a");
    start(worker());
    var call = script.next();
    call.finish();
    call.awaitSettled();
    assertThat(proxy.droppedResponses()).isEqualTo(1);
    assertThat(call.hold.attempt()).isEqualTo(1);
    assertThat(items().list("items")).isEmpty();
    assertThat(errors).isEmpty();
  }

  /** Five attempts usually take longer than the client's timeout. */
  @ParameterizedTest
  @ValueSource(strings = {"lease.grant", "queue.claim", "queue.ack"})
  void continuesThroughAnOutageOf(String operation) throws Exception {
    proxy.reject(operation, "UNAVAILABLE");
    push();
    start(impatient().queue(name, Codec.text()).worker(item -> {}).ttl(LONG));
    awaitRequests(operation, 5);
    proxy.allow(operation);
    awaitEmpty();
    assertThat(errors).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"STATE_FULL", "LEASE_FULL"})
  void claimsAgainAfterAPauseIfThereIsNoRoom(String code) throws Exception {
    proxy.reject("queue.claim", code);
    long beganMs = Clock.now();
    start(worker());
    awaitRequests("queue.claim", 1);
    proxy.allow("queue.claim");
    begin();
    assertThat(Clock.now() - beganMs).isGreaterThanOrEqualTo(1000);
    assertThat(errors).isEmpty();
  }

  @Test
  void doesNotAcknowledgeAnItemThatItsHandlerFailedDuringAnOutage() throws Exception {
    configure("'retryMs':600000");
    start(impatient().queue(name, Codec.text()).worker(script).ttl(LONG));
    var call = begin();
    proxy.reject("queue.nack", "UNAVAILABLE");
    call.finishWith(
        item -> {
          try {
            item.fail("rejected");
          } catch (HoldfastException e) {
            errors.add(e);
          }
        });
    until(() -> proxy.requests("queue.nack") >= 5 || !errors.isEmpty());
    proxy.allow("queue.nack");
    call.awaitSettled();
    assertThat(items().get("items.0.error")).isEqualTo("rejected");
  }

  @Test
  void revokesALeaseThatMayHoldAnUnknownItem() throws Exception {
    configure("'retryMs':1");
    Runnable addWork =
        () -> {
          proxy.reject("lease.grant", "UNAVAILABLE"); // Holds back the next claim.
          push();
        };
    // A node can send this error before it looks for the first response.
    claimUnknowingly("queue.claim", worker(), addWork, "INVALID_PARAMETER");
    awaitRequests("queue.claim", 2);
    proxy.allow("queue.claim");
    proxy.allow("lease.grant");
    script.next().finish();
    awaitEmpty();
  }

  @Test
  void revokesTheLeaseOfARejectedAcknowledgementAfterItsOtherItems() throws Exception {
    configure("'retryMs':1");
    start(worker().concurrency(2));
    var rejected = begin();
    var other = begin();
    proxy.reject("queue.ack", "PERMISSION_DENIED");
    rejected.finish();
    rejected.awaitSettled();
    proxy.allow("queue.ack");
    other.finish();
    assertThat(script.next().hold.id()).isEqualTo(rejected.hold.id());
    assertThat(items().list("items")).hasSize(1);
    assertThat(errors).singleElement().matches(error -> hasCode(error, "PERMISSION_DENIED"));
  }

  @Test
  void startsNoHandlerOnALeaseThatIsBeingRevoked() throws Exception {
    start(worker().concurrency(2));
    var rejected = begin();
    awaitRequests("queue.claim", 2);
    proxy.reject("queue.ack", "PERMISSION_DENIED");
    proxy.reject("lease.revoke", "UNAVAILABLE");
    rejected.finish();
    awaitRequests("lease.revoke", 1);
    var next = begin();
    assertThat(next.state.lease).isNotSameAs(rejected.state.lease);
    assertThat(next.hold.attempt()).isEqualTo(1);
    proxy.allow("lease.revoke");
  }
}
