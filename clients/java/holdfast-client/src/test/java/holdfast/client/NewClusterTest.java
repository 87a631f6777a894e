package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.testing.Response;
import holdfast.testing.TestCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A new, empty cluster takes over the endpoint, and issues the same tokens to another client. */
class NewClusterTest extends QueueFixture {
  private static TestCluster first;
  private static TestCluster second;

  @BeforeAll
  static void startClusters() {
    first = TestCluster.start(1);
    second = TestCluster.start(1);
  }

  @AfterAll
  static void stopClusters() {
    first.close();
    second.close();
  }

  @Override
  TestCluster cluster() {
    return first;
  }

  private Response atSecond(String operation, String fields) {
    String json = "{'name':'" + name + "'" + fields + "}";
    return second.post(operation, json.replace('\'', '"')).orThrow();
  }

  @Test
  void noRequestChangesTheHoldOfAnotherClient() throws Exception {
    Held held = hf.lock(name).acquire();
    start(worker());
    var call = begin();
    assertThat(atSecond("lock.acquire", ",'ttlMs':600000").text("key")).isEqualTo(held.key());
    atSecond("queue.push", ",'value':'b'");
    assertThat(atSecond("queue.claim", ",'ttlMs':600000").number("items.0.token"))
        .isEqualTo(call.hold.token());

    proxy.switchTo(second.nodes().get(0));
    assertThrows(LockLostException.class, () -> held.progress("from the first cluster"));
    assertThrows(LockLostException.class, () -> hf.kv().put(name, "a", WriteOption.heldBy(held)));
    assertThrows(LockLostException.class, () -> hf.sequence(name).nextFor(call.hold));
    var guard = WriteOption.heldBy(call.hold);
    assertThat(assertThrows(LockLostException.class, () -> hf.kv().delete(name, guard)).code())
        .isEqualTo("NOT_CLAIMED");
    assertThrows(LockLostException.class, call.hold::extend);
    assertThrows(LockLostException.class, held::close);
    assertThrows(LockLostException.class, call.hold::ack);
    assertThat(atSecond("lock.inspect", "").list("holders")).hasSize(1);
    assertThat(atSecond("queue.items", "").list("items")).hasSize(1);
  }
}
