package holdfast.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Runs the README's examples for a mutex, an election and watches. */
class ReadmeTest extends WatchFixture {
  private final Holdfast hf = client();
  private final BlockingQueue<Object> calls = new LinkedBlockingQueue<>();

  private record Receipt(String order, long token) {}

  private Object nextCall() throws InterruptedException {
    return calls.poll(PATIENCE.toSeconds(), SECONDS);
  }

  /** Removes the comments and the layout. */
  private static String code(String text) {
    return text.replaceAll("//.*|\\s", "");
  }

  @Test
  void thisFileContainsTheExamples() throws Exception {
    String source =
        code(Files.readString(Path.of("src/test/java/holdfast/client/ReadmeTest.java")));
    String readme = Files.readString(Path.of("../README.md"));
    String mutex = readme.split("Holdfast.connect\\(\\)\\) \\{", 2)[1].split("\n}", 2)[0];
    assertThat(source).contains(code(mutex));
    for (String heading : List.of("Elections", "Watches")) {
      String[] parts =
          readme.split("\n## " + heading + "\n", -1)[1].split("\n## ", -1)[0].split(
              "```(java)?", -1);
      assertThat(parts.length).isGreaterThan(2);
      for (int i = 1; i < parts.length; i += 2) {
        assertThat(source).contains(code(parts[i]));
      }
    }
  }

  private static Receipt charge(String order, long token) {
    return new Receipt(order, token);
  }

  @Test
  void theMutexRunsItsFunction() throws Exception {
    String order = "42";
    Receipt receipt =
        hf.lock("orders/42")
            .waitAtMost(Duration.ofSeconds(30))
            .call(held -> charge(order, held.token()));
    assertThat(receipt.token()).isPositive();
  }

  private void schedule(long token) throws InterruptedException {
    assertThat(token).isPositive();
    new CountDownLatch(1).await();
  }

  private void routeTo(Optional<String> address) {
    calls.add(address);
  }

  @Test
  void theObserverFollowsTheElection() throws Exception {
    Worker candidate =
        hf.election("scheduler")
            .worker("10.0.0.7:8080", term -> schedule(term.token()))
            .continueOnError(true)
            .start();
    eventually().until(() -> hf.election("scheduler").leader().isPresent());
    inBackground(
        () -> {
          try (Watch<Election.Change> leaders = hf.election("scheduler").observe()) {
            while (true) {
              routeTo(leaders.next().leader().map(Election.Leader::value));
            }
          }
        });
    assertThat(nextCall()).isEqualTo(Optional.of("10.0.0.7:8080"));
    candidate.stop(Duration.ZERO);
    assertThat(nextCall()).isEqualTo(Optional.empty());
  }

  private void replaceAll(List<KeyValue> entries) {
    Map<String, String> values =
        entries.stream().collect(Collectors.toMap(KeyValue::key, KeyValue::value));
    calls.add(values);
  }

  private void update(String key, Optional<KeyValue> current) {
    calls.add(key + "=" + current.map(KeyValue::value).orElse("deleted"));
    if (current.isEmpty()) {
      throw new HoldfastException("HISTORY_GONE", "a compaction would disturb the other tests");
    }
  }

  @Test
  void theWatchContinuesTheListingAndListsAgainAfterAGap() throws Exception {
    hf.kv().put("config/a", "1");
    inBackground(
        () -> {
          while (true) {
            KeyListing listing = hf.kv().list("config/");
            replaceAll(listing.entries());
            try (Watch<KeyChange> watch = hf.kv().watchPrefix("config/", listing.revision() + 1)) {
              while (true) {
                KeyChange change = watch.next();
                update(change.key(), change.current());
              }
            } catch (HoldfastException e) {
              if (!e.code().equals("HISTORY_GONE")) {
                throw e;
              }
            }
          }
        });
    assertThat(nextCall()).isEqualTo(Map.of("config/a", "1"));
    hf.kv().put("config/b", "2");
    hf.kv().delete("config/a");
    assertThat(nextCall()).isEqualTo("config/b=2");
    assertThat(nextCall()).isEqualTo("config/a=deleted");
    assertThat(nextCall()).isEqualTo(Map.of("config/b", "2"));
  }
}
