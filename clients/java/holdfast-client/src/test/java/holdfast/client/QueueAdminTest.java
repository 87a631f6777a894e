package holdfast.client;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class QueueAdminTest extends QueueFixture {
  private final QueueTenants tenants = queue.tenants();

  private static PushOption tenant(String name) {
    return PushOption.labels(Map.of("tenant", name));
  }

  private static List<Object> numbers(QueueLimits limits) {
    return List.of(limits.maxClaimed(), limits.maxItems(), limits.rateLimit(), limits.rateWindow());
  }

  private Stream<String> values(ItemSelection selection) {
    return queue.items(selection).map(ListedItem::value);
  }

  @Test
  void changesOnlyTheGivenSettings() {
    queue.configure(s -> s.maxClaimed(1).maxItems(2).rateLimit(3, ofSeconds(1)).maxAttempts(4));
    queue.configure(s -> s.retryDelay(ofSeconds(2), ofMinutes(1)).maxRun(LONG).blockOnDead(true));
    queue.pause("a test");
    var settings = queue.inspect().settings();
    assertThat(numbers(settings.limits())).containsExactly(1, 2, 3, ofSeconds(1));
    assertThat(List.of(settings.retryDelay(), settings.maxRetryDelay(), settings.maxRun()))
        .containsExactly(ofSeconds(2), ofMinutes(1), LONG);
    assertThat(settings.maxAttempts()).isEqualTo(4);
    assertThat(settings.blockOnDead()).isTrue();
    assertThat(queue.inspect().pause().map(QueuePause::why)).contains("a test");

    queue.configure(s -> s.maxClaimed(0).rateLimit(0, ZERO));
    queue.resume();
    push();
    assertThat(numbers(queue.inspect().settings().limits())).containsExactly(0, 2, 0, ZERO);
    assertThat(queue.inspect().backlog().claimable()).isEqualTo(1);
  }

  @Test
  void limitsPausesAndListsTenants() {
    assertThatThrownBy(() -> tenants.get("a")).hasMessageContaining("has no tenants");
    tenants.configure("tenant", each -> each.maxClaimed(3).returnDelaysTenant(true));
    assertThat(queue.inspect().tenantSettings().orElseThrow().returnDelaysTenant()).isTrue();
    tenants.limit("a", limits -> limits.maxItems(1));
    tenants.pause("a", "");
    queue.push("1", tenant("a"));
    push();
    var a = tenants.list(10).get(0);
    assertThat(numbers(a.limits())).containsExactly(3, 1, 0, ZERO);
    assertThat(a.isFull() && a.hasOwnLimits()).isTrue();
    assertThat(a.heldBy()).contains("paused");
    assertThat(tenants.shared().ready()).isEqualTo(1);

    tenants.clearLimits("a");
    tenants.resume("a");
    assertThat(tenants.get("a").hasOwnLimits()).isFalse();
    assertThat(tenants.get("a").pause()).isEmpty();
    tenants.disable();
    assertThat(queue.inspect().tenantSettings()).isEmpty();
  }

  @Test
  void pushesABatchAtomically() {
    queue.configure(s -> s.maxItems(2));
    var keyed = PushEntry.of("a", PushOption.dedupeKey("k"), PushOption.group("Zoë"));
    assertThat(queue.pushAll(List.of())).isEmpty();
    assertThat(queue.pushAll(List.of(keyed, keyed)))
        .extracting(WorkQueue.Pushed::isDuplicate)
        .containsExactly(false, true);
    assertThatThrownBy(() -> queue.pushAll(List.of(PushEntry.of("b"), PushEntry.of("c"))))
        .matches(error -> hasCode(error, "QUEUE_FULL"));
    assertThat(queue.items(ItemSelection.all()).map(ListedItem::group))
        .containsExactly(Optional.of("Zoë"));
  }

  @Test
  void continuesBeyondOnePage() {
    tenants.configure("tenant");
    queue.push("a", tenant("a"));
    queue.pushAll(
        IntStream.range(0, 1000).mapToObj(i -> PushEntry.of("b", tenant("t" + i))).toList());
    assertThat(tenants.all()).hasSize(1001);
    var ids = queue.items(ItemSelection.all()).map(ListedItem::id).toList();
    assertThat(queue.purge(ItemSelection.byIds(ids), "")).isEqualTo(1001);
  }

  @Test
  void changesOnlyTheSelectedItems() {
    tenants.configure("tenant");
    long first = queue.push("1", tenant("a"), PushOption.delay(LONG)).id();
    queue.push("2", tenant("a"), PushOption.group("g"));
    long third = queue.push("3", tenant("b")).id();
    assertThrows(IllegalArgumentException.class, () -> ItemSelection.all().ofTenant(""));
    assertThrows(NullPointerException.class, () -> ItemSelection.all().inGroup(null));
    assertThrows(NullPointerException.class, () -> ItemSelection.byIds(null));
    for (var none :
        List.of(
            ItemSelection.byIds(List.of()),
            ItemSelection.byId(first).ofTenant("b"),
            ItemSelection.byIds(List.of()).withIds(List.of(third)),
            ItemSelection.all().ofTenant("a").ofTenant("b"),
            ItemSelection.all().inGroup("other").inGroup("g"),
            ItemSelection.dead())) {
      assertThat(values(none)).isEmpty();
      assertThat(queue.requeue(none) + queue.purge(none, "")).isZero();
    }
    assertThat(queue.requeue(ItemSelection.all())).isZero();
    assertThat(queue.requeue(ItemSelection.byId(first))).isEqualTo(1);
    assertThat(queue.purge(ItemSelection.byId(first), "")).isEqualTo(1);
    assertThat(queue.purge(ItemSelection.byId(first), "")).isZero();
    assertThat(values(ItemSelection.byIds(List.of(third, first)))).containsExactly("3");
    assertThat(values(ItemSelection.all().inGroup("g"))).containsExactly("2");
    assertThat(queue.purge(ItemSelection.all().ofTenant("a"), "left")).isEqualTo(1);
    assertThat(values(ItemSelection.all())).containsExactly("3");
  }

  @Test
  void sparesAnItemWhoseStateChangesAfterTheListing() {
    long id = queue.push("a", PushOption.delay(LONG)).id();
    proxy.beforeNextResponse(
        "queue.items", () -> post("queue.requeue", "{'name':'NAME','ids':[" + id + "]}"));
    assertThat(queue.purge(ItemSelection.delayed(), "")).isZero();
  }

  @Test
  void failsAnItemWithAChosenDelay() throws Exception {
    start(worker().concurrency(2));
    begin().hold.failWithDelay("busy", ofHours(2));
    begin().hold.failWithDelay("busy", ofDays(1000));
    assertThat(queue.items(ItemSelection.all()))
        .hasSize(2)
        .allSatisfy(
            item -> {
              assertThat(item.state()).isEqualTo(ListedItem.State.DELAYED);
              assertThat(item.attempt()).isEqualTo(1);
              assertThat(item.error()).contains("busy");
              assertThat(item.dueIn()).isGreaterThan(ofHours(1));
            });
  }
}
