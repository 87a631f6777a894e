package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.Response;

/** A queue of texts, and the cluster's view of it. */
abstract class QueueFixture extends WorkerFixture {
  final WorkQueue<String> queue = hf.queue(name, Codec.text());
  final Script<Item<String>> script = new Script<>();

  WorkerBuilder worker() {
    return queue.worker(script).ttl(LONG).drain(LONG);
  }

  void push() {
    post("queue.push", "{'name':'NAME','value':'a'}");
  }

  /** Pushes an item, and waits for its handler. */
  Invocation<Item<String>> begin() throws InterruptedException {
    push();
    return script.next();
  }

  void configure(String settings) {
    post("queue.configure", "{'name':'NAME'," + settings + "}");
  }

  Response items() {
    return post("queue.items", "{'name':'NAME'}");
  }

  void awaitEmpty() {
    until(() -> items().list("items").isEmpty());
  }

  /** Asserts that the item is available now, and that the worker's attempt did not count. */
  void assertReturned() {
    assertThat(post("queue.claim", "{'name':'NAME','ttlMs':60000}").get("items.0.attempt"))
        .isEqualTo(1L);
  }
}
