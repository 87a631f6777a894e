package holdfast.client;

import static holdfast.client.PushOption.dedupeReplace;
import static holdfast.client.PushOption.dedupeUntilFinished;
import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.client.WorkQueue.Cancellation;
import holdfast.client.WorkQueue.Cancellation.Outcome;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class QueueKeysTest extends QueueFixture {
  @Test
  void replacesFindsAndCancelsAWaitingItem() {
    queue.push("1", dedupeReplace("Zoë"));
    long id = queue.push("2", dedupeReplace("Zoë"), PushOption.delay(LONG)).id();
    assertThat(queue.find("Zoë").map(ListedItem::value)).contains("2");
    assertThat(queue.cancel("Zoë")).isEqualTo(new Cancellation(Outcome.CANCELLED, id));
    assertThat(queue.cancel("Zoë")).isEqualTo(new Cancellation(Outcome.NOT_FOUND, 0));
    assertThat(queue.find("Zoë")).isEmpty();
    assertThrows(HoldfastException.class, () -> queue.push("3", dedupeReplace("")));
    assertThat(items().list("items")).isEmpty();
  }

  @Test
  void runsAKeyWithItsLatestValue() throws Exception {
    var latest = PushOption.dedupeLatest("k");
    var first = queue.push("1", latest, PushOption.delay(LONG));
    assertThrows(
        HoldfastException.class,
        () -> queue.push("2", latest, PushOption.delay(LONG), PushOption.maxDelay(ZERO)));
    assertThat(queue.push("2", latest)).isEqualTo(first);
    start(worker());
    var call = script.next();
    queue.push("3", latest);
    assertThat(queue.items(ItemSelection.all()).map(ListedItem::isSuperseded))
        .containsExactly(true, false);
    call.finish();
    assertThat(List.of(call.hold.value(), script.next().hold.value())).containsExactly("2", "3");
  }

  @Test
  void keepsTheKeyOfARunningItem() throws Exception {
    queue.push("1", dedupeUntilFinished("k", ZERO));
    start(worker());
    var call = script.next();
    assertThat(queue.push("2", dedupeUntilFinished("k")).isDuplicate()).isTrue();
    assertThat(queue.cancel("k").outcome()).isEqualTo(Outcome.RUNNING);
    call.finishWith(item -> item.ackWith(queue.pushStep("3", dedupeUntilFinished("k"))));
    assertThat(script.next().hold.value()).isEqualTo("3");
    assertThat(queue.cancelIncludingRunning("k").outcome()).isEqualTo(Outcome.INTERRUPTED);
  }

  @Test
  void selectsAtMostOneItemByKey() {
    queue.push("1", dedupeReplace("k"), PushOption.delay(LONG));
    long other = queue.push("2", PushOption.delay(LONG)).id();
    var keyed = ItemSelection.byKey("k");
    assertThrows(IllegalArgumentException.class, () -> ItemSelection.byKey(""));
    for (var none :
        List.of(ItemSelection.byKey("free"), keyed.inGroup("g"), keyed.withIds(List.of(other)))) {
      assertThat(queue.requeue(none) + queue.purge(none, "")).isZero();
    }
    assertThat(queue.items(keyed).map(ListedItem::dedupeKey)).containsExactly(Optional.of("k"));
    assertThat(queue.requeue(keyed)).isEqualTo(1);
    assertThat(queue.purge(keyed, "")).isEqualTo(1);
    assertThat(queue.items(ItemSelection.delayed()).map(ListedItem::id)).containsExactly(other);
  }

  @Test
  void turnsPrioritiesAndExpiryOnAndOff() {
    assertThat(queue.inspect().priorities()).isEmpty();
    queue.configure(s -> s.priorityLabel("level").keepDead(ofHours(1)));
    for (String level : List.of("low", "low", "HIGH")) {
      queue.push(level, PushOption.labels(Map.of("level", level)));
    }
    var levels = queue.inspect().priorities().orElseThrow();
    assertThat(List.of(levels.high(), levels.normal(), levels.low()))
        .extracting(QueueBacklog::ready)
        .containsExactly(1, 0, 2);
    assertThat(queue.items(ItemSelection.all()).map(item -> item.priority().orElseThrow()))
        .containsExactly("low", "low", "high");
    assertThat(queue.inspect().settings().priorityLabel()).contains("level");
    assertThat(queue.inspect().settings().keepDead()).isEqualTo(ofHours(1));
    queue.configure(s -> s.priorityLabel("").keepDead(ZERO));
    assertThat(queue.inspect().settings().priorityLabel()).isEmpty();
    assertThat(queue.inspect().settings().keepDead()).isZero();
  }
}
