package holdfast.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.testing.TcpProxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Watches, observers, listings and sequenced keys on a healthy node. */
class WatchTest extends WatchFixture {
  private final Holdfast hf = client();
  private final KeyValueStore kv = hf.kv();

  @Test
  void reportsLaterWritesDeletionsAndExpiriesOfItsKey() throws Exception {
    kv.put(name, "before");
    var watch = kv.watch(name);
    assertThat(watch.poll(ofMillis(1))).isEmpty();
    kv.put(name + "-other", "x");
    long revision = kv.put(name, "");
    kv.delete(name);
    kv.put(name, "brief", WriteOption.expireAfter(ofSeconds(1)));
    KeyChange change = watch.next();
    assertThat(change.key()).isEqualTo(name);
    assertThat(change.revision()).isEqualTo(revision);
    assertThat(change.current().orElseThrow().value()).isEmpty();
    assertThat(List.of(nextValue(watch), nextValue(watch), nextValue(watch)))
        .containsExactly("deleted", "brief", "deleted");
  }

  @Test
  void reportsEveryChangeOfATransaction() throws Exception {
    var watch = kv.watchPrefix(name);
    String put = "{'put':{'key':'%1$s/%2$s','value':'%2$s'}}";
    post("kv.txn", "{'success':[%s,%s]}", quoted(put, "a"), quoted(put, "b"));
    assertThat(List.of(nextValue(watch), nextValue(watch))).containsExactly("a", "b");
  }

  private String quoted(String step, String value) {
    return step.replace('\'', '"').formatted(name, value);
  }

  @Test
  void keepsBinaryAndLargeValuesIntact() throws Exception {
    var watch = kv.watchPrefix(name);
    for (int size : List.of(3, 20_000, 1_000_000)) {
      byte[] value = new byte[size];
      new Random(size).nextBytes(value);
      kv.put(name, value);
      assertThat(next(watch).current().orElseThrow().bytes()).isEqualTo(value);
    }
    String text = "\ufeffdata: é\r\n\n😀\u2028".repeat(2000);
    kv.put(name, text);
    assertThat(nextValue(watch)).isEqualTo(text);
    hf.call("kv.put", Fields.of("value", "").withBytes("key", binaryKey()).map());
    assertThat(next(watch).key()).isEqualTo(name + "\ufffd");
  }

  private byte[] binaryKey() {
    return (name + "\u00ff").getBytes(ISO_8859_1);
  }

  @Test
  void aListingOfSeveralPagesHasOneRevisionAndAWatchContinuesIt() throws Exception {
    List<String> keys = IntStream.range(0, 6).mapToObj(i -> name + "/" + i).toList();
    keys.forEach(key -> kv.put(key, "x".repeat(1_000_000)));
    TcpProxy proxy = proxy();
    proxy.beforeNextResponse("kv.range", () -> kv.delete(keys.get(5)));
    KeyListing listing = clientBehind(proxy).kv().list(name);
    assertThat(proxy.requests("kv.range")).isGreaterThan(1);
    assertThat(listing.entries()).map(KeyValue::key).isEqualTo(keys);
    assertThat(nextValue(kv.watchPrefix(name, listing.revision() + 1))).isEqualTo("deleted");
    assertThat(kv.list(name + "/none").entries()).isEmpty();
    assertThrows(IllegalArgumentException.class, () -> kv.watch(name, 0));
  }

  @Test
  void appendsSequencedKeysWithATtlOrAGuard() throws Exception {
    var watch = kv.watchPrefix(name + "/");
    Held held = hf.lock(name + "-guard").acquire();
    String first = kv.append(name, "a", WriteOption.heldBy(held));
    String second = kv.append(name, "b", WriteOption.expireAfter(ofSeconds(1)));
    assertThat(first).matches(name + "/\\d{20}").isLessThan(second);
    assertThat(List.of(nextValue(watch), nextValue(watch), nextValue(watch)))
        .containsExactly("a", "b", "deleted");
    held.close();
    assertThrows(LockLostException.class, () -> kv.append(name, "c", WriteOption.heldBy(held)));
    assertFails(
        "UNKNOWN_FIELD", Outcome.NOT_APPLIED, () -> kv.append(name, "c", WriteOption.ifAbsent()));
    assertThat(kv.list(name + "/").entries()).map(KeyValue::key).containsExactly(first);
  }

  @Test
  void anObserverReportsTheLeadersThatItMissedWhileDisconnected() throws Exception {
    TcpProxy proxy = proxy();
    Leadership one = hf.election(name).campaign("one");
    var observer = clientBehind(proxy).election(name).observe();
    assertThat(next(observer).leader()).isEqualTo(hf.election(name).leader());
    proxy.reject("election.observe", "UNAVAILABLE");
    proxy.cut();
    one.close();
    hf.election(name).campaign("two").close();
    proxy.allow("election.observe");
    assertThat(List.of(nextLeader(observer), nextLeader(observer), nextLeader(observer)))
        .containsExactly("nobody", "two", "nobody");
  }

  @Test
  void anInterruptedReaderLosesNothing() throws Exception {
    var watch = kv.watch(name);
    Task<KeyChange> reader = waiting(watch);
    reader.thread.interrupt();
    assertThat(reader.failure()).isInstanceOf(InterruptedException.class);
    kv.put(name, "a");
    assertThat(nextValue(watch)).isEqualTo("a");
    Thread.currentThread().interrupt();
    assertFails("CANCELLED", Outcome.NOT_APPLIED, () -> kv.watch(name));
    assertThat(Thread.interrupted()).isTrue();
  }

  private Task<KeyChange> waiting(Watch<KeyChange> watch) {
    Task<KeyChange> reader = inBackground(watch::next);
    eventually().until(() -> reader.thread.getState() == Thread.State.TIMED_WAITING);
    return reader;
  }

  @Test
  void closingTheWatchOrTheClientWakesItsReader() throws Exception {
    var own = kv.watch(name);
    Task<KeyChange> first = waiting(own);
    Task<KeyChange> second = waiting(kv.watch(name));
    own.close();
    assertThat(first.failure()).hasFieldOrPropertyWithValue("code", "CLOSED");
    hf.close();
    assertThat(second.failure()).hasFieldOrPropertyWithValue("code", "CLOSED");
    assertFails("CLOSED", Outcome.NOT_APPLIED, () -> kv.watch(name));
  }

  @Test
  void theStartFailsAfterTheTimeout() {
    TcpProxy proxy = proxy();
    proxy.reject("watch.start", "UNAVAILABLE");
    Holdfast impatient = connect(builder().endpoints(proxy.endpoint()).timeout(ofMillis(300)));
    assertFails("UNAVAILABLE", Outcome.NOT_APPLIED, () -> impatient.kv().watch(name));
  }

  @Test
  void manyUnreadWatchesStopReadingAndDelayNoRenewal() throws Exception {
    Held held = hf.lock(name + "-lock").acquire();
    var watches = Stream.generate(() -> kv.watch(name)).limit(50).toList();
    List<Long> revisions = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      revisions.add(kv.put(name, "x".repeat(20_000)));
    }
    eventually().until(() -> pausedReceivers() >= watches.size());
    renewNow(held);
    assertThat(held.isHeld()).isTrue();
    for (long revision : revisions) {
      assertThat(next(watches.get(0)).revision()).isEqualTo(revision);
    }
    hf.close();
    assertFailsWith("CLOSED", watches.get(1));
    eventually().until(() -> pausedReceivers() == 0);
  }

  private static long pausedReceivers() {
    return Thread.getAllStackTraces().entrySet().stream()
        .filter(thread -> thread.getKey().getState() == Thread.State.WAITING)
        .filter(
            thread ->
                Stream.of(thread.getValue())
                    .anyMatch(at -> at.toString().contains("Watch.handOver")))
        .count();
  }
}
