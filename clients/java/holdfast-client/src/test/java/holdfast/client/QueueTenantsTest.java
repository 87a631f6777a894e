package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class QueueTenantsTest extends QueueFixture {
  /** The first letter of a value is its tenant. */
  private void pushAll(String... values) {
    for (String value : values) {
      queue.push(value, PushOption.labels(Map.of("customer", value.substring(0, 1))));
    }
  }

  @Test
  void getsTenantsInTurn() throws Exception {
    hf.call("queue.configuretenants", Map.of("name", name, "label", "customer"));
    pushAll("a1", "a2", "a3", "b1", "b2");
    start(worker());
    for (String value : List.of("a1", "b1", "a2", "b2", "a3")) {
      var call = script.next();
      assertThat(call.hold.value()).isEqualTo(value);
      call.finish();
    }
  }

  @Test
  void getsNoMoreItemsThanATenantsLimit() throws Exception {
    hf.call("queue.configuretenants", Map.of("name", name, "label", "customer", "maxClaimed", 1));
    pushAll("a1", "a2");
    start(worker().concurrency(3));
    var first = script.next();
    assertThat(hf.call("queue.inspect", Map.of("name", name)))
        .containsEntry("ready", 1L)
        .containsEntry("claimable", 0L);
    first.finish();
    assertThat(script.next().hold.value()).isEqualTo("a2");
  }
}
