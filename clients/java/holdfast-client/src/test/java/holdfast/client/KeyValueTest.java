package holdfast.client;

import static holdfast.client.WriteOption.expireAfter;
import static holdfast.client.WriteOption.heldBy;
import static holdfast.client.WriteOption.ifAbsent;
import static holdfast.client.WriteOption.ifPresent;
import static holdfast.client.WriteOption.ifRevision;
import static holdfast.client.WriteOption.ifValue;
import static holdfast.client.WriteOption.keepLease;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.HoldfastException.Outcome;
import holdfast.client.Loss.Reason;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class KeyValueTest extends ClientFixture {
  private static final int MAX_VALUE_BYTES = 3 << 19;

  private final Holdfast hf = client();
  private final KeyValueStore kv = hf.kv();

  @Test
  void aKeyIsWrittenReadAndDeleted() {
    assertThat(kv.get(name)).isEmpty();
    long created = kv.put(name, "one");
    long changed = kv.put(name, "zwölf");
    KeyValue found = kv.get(name).orElseThrow();
    assertThat(List.of(found.key(), found.value())).containsExactly(name, "zwölf");
    assertThat(List.of(found.createRevision(), found.modRevision(), found.version()))
        .containsExactly(created, changed, 2L);
    assertThat(List.of(kv.delete(name), kv.delete(name))).containsExactly(true, false);
  }

  @Test
  void anUnmetConditionChangesNothingAndReportsTheCurrentValue() {
    assertThat(
            assertThrows(ConditionFailedException.class, () -> kv.put(name, "x", ifPresent()))
                .current())
        .isEmpty();
    long revision = kv.put(name, "one", ifAbsent());
    for (WriteOption unmet :
        List.of(ifAbsent(), ifRevision(0), ifRevision(revision + 1), ifValue("two"))) {
      assertThat(
              assertThrows(ConditionFailedException.class, () -> kv.put(name, "x", unmet))
                  .current())
          .map(KeyValue::value)
          .contains("one");
    }
    assertThrows(ConditionFailedException.class, () -> kv.delete(name, ifValue("two")));
    kv.put(name, "two", ifRevision(revision));
    assertThat(kv.delete(name, ifValue("two"))).isTrue();
    assertThrows(IllegalArgumentException.class, () -> kv.put(name, "x", ifAbsent(), ifPresent()));
  }

  @Test
  void heldByRejectsAFormerHolder() throws Exception {
    Held held = hf.lock(name + "-lock").acquire();
    kv.put(name, "one", heldBy(held));
    forceBreak(held);
    assertLost(Reason.BROKEN, () -> kv.put(name, "two", heldBy(held)));
    assertLost(Reason.BROKEN, () -> kv.delete(name, heldBy(held)));
    assertThat(kv.get(name).orElseThrow().value()).isEqualTo("one");
  }

  @Test
  void aKeyExpires() {
    kv.put(name, "x", expireAfter(ofSeconds(1)));
    eventually().until(() -> kv.get(name).isEmpty());
  }

  @Test
  void binaryAndLargeValuesAreStoredAsGiven() {
    byte[] random = new byte[MAX_VALUE_BYTES - 1024];
    new Random(1).nextBytes(random);
    Stream<String> texts =
        Stream.of(
            "",
            "\uFEFFmark",
            "a\0b\r\n",
            "😀".repeat(1 << 18),
            "\"".repeat(1 << 20),
            "x".repeat(MAX_VALUE_BYTES));
    for (byte[] value :
        Stream.concat(texts.map(text -> text.getBytes(UTF_8)), Stream.of(new byte[1 << 20], random))
            .toList()) {
      kv.put(name, value);
      assertThat(Arrays.mismatch(kv.get(name).orElseThrow().bytes(), value)).isEqualTo(-1);
    }
    assertFails("BODY_TOO_LARGE", Outcome.NOT_APPLIED, () -> kv.put(name, new byte[2 << 20]));
  }

  @Test
  void aSequenceBindsNumbersToKeysAndKeepsAllSixteenDigits() {
    Sequence sequence = hf.sequence(name);
    assertThat(
            List.of(
                sequence.next(),
                sequence.nextFor("a"),
                sequence.nextFor("b", ofDays(1)),
                sequence.nextFor("a")))
        .containsExactly(1L, 2L, 3L, 2L);
    hf.call("sequence.set", Map.of("name", name, "nextNumber", 9_007_199_254_740_001L));
    assertThat(sequence.next()).isEqualTo(9_007_199_254_740_001L);
  }

  @Test
  void keepLeaseKeepsTheExpiryAndGetReadsAnEarlierRevision() {
    long revision = kv.put(name, "old", expireAfter(ofDays(1)));
    Object lease = hf.call("kv.get", Map.of("key", name)).get("lease");
    kv.put(name, "new", ifRevision(revision), keepLease());
    assertThat(hf.call("kv.get", Map.of("key", name)))
        .containsEntry("value", "new")
        .containsEntry("lease", lease);
    assertThat(kv.get(name, revision).orElseThrow().value()).isEqualTo("old");
  }

  @Test
  void aConditionThatIsNullIsRejectedWithItsName() {
    assertThat(assertThrows(NullPointerException.class, () -> heldBy((Held) null)))
        .hasMessage("heldBy");
    assertThat(assertThrows(NullPointerException.class, () -> ifValue(null)))
        .hasMessage("prevValue");
    for (String condition : List.of("prevRevision", "prevExist", "prevValue", "heldBy")) {
      Map<String, Object> params = new HashMap<>(Map.of("key", name, "value", "x"));
      params.put(condition, null);
      assertThat(assertThrows(HoldfastException.class, () -> hf.call("kv.put", params)))
          .hasMessageContaining(condition);
    }
    assertThat(kv.get(name)).isEmpty();
  }

  @Test
  void callReachesOtherOperations() {
    long revision = kv.put(name, "x");
    assertThat(hf.call("kv.get", Map.of("key", name))).containsEntry("modRevision", revision);
    HoldfastException unknown =
        assertFails(
            "UNKNOWN_FIELD", Outcome.NOT_APPLIED, () -> hf.call("kv.put", Map.of("kee", name)));
    assertThat(unknown.details()).containsEntry("field", "kee");
    assertThat(unknown.isTemporary()).isFalse();
    for (String invalid : List.of("watch.start", "kv/get", "kv.get HTTP/1.1")) {
      assertThrows(IllegalArgumentException.class, () -> hf.call(invalid, Map.of()));
    }
    for (Object invalid : List.of(new Object(), Double.NaN)) {
      assertThrows(IllegalArgumentException.class, () -> hf.call("kv.put", Map.of("key", invalid)));
    }
  }
}
