package holdfast.client;

import static holdfast.client.PushOption.group;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.TestCluster;
import holdfast.testing.TestNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class QueueFailoverTest extends WorkerFixture {
  private static final int GROUPS = 6;
  private static final int ITEMS = 180;

  @Test
  void keepsGroupsInOrderThroughAKilledAndAFrozenLeader() throws Exception {
    try (TestCluster three = TestCluster.start(3)) {
      TestNode first = three.leader();
      processThrough(three, "killed", first, first::kill);
      first.restart();
      three.awaitReady();
      TestNode second = three.leader();
      processThrough(three, "frozen", second, second::freeze);
    }
  }

  /** A handler injects the fault, while pushes, claims and acknowledgements are in progress. */
  private void processThrough(TestCluster three, String queue, TestNode leader, Runnable fault) {
    Map<String, List<Long>> events = new ConcurrentHashMap<>();
    var count = new AtomicInteger();
    Handler<Item<Object>> handler =
        item -> {
          List<Long> group =
              events.computeIfAbsent(
                  item.group().orElseThrow(), unused -> new CopyOnWriteArrayList<>());
          group.add((Long) item.value());
          if (count.incrementAndGet() == ITEMS / 3) {
            fault.run();
          }
          group.add((Long) item.value());
        };
    String[] endpoints = three.endpoints().toArray(String[]::new);
    try (Holdfast atLeader =
            builder(endpoints).preferredEndpoints(List.of(leader.endpoint())).connect();
        Holdfast atFollower =
            builder(endpoints)
                .preferredEndpoints(List.of(three.followers().get(0).endpoint()))
                .connect()) {
      start(atLeader.queue(queue).worker(handler).concurrency(3).ttl(LONG));
      start(atFollower.queue(queue).worker(handler).concurrency(3).ttl(LONG));
      Map<String, List<Long>> expected = new HashMap<>();
      for (long i = 0; i < ITEMS; i++) {
        String group = "g" + i / 5 % GROUPS;
        atLeader.queue(queue).push(i, group(group));
        expected.computeIfAbsent(group, unused -> new ArrayList<>()).addAll(List.of(i, i));
      }
      until(
          () ->
              atFollower
                  .call("queue.items", Map.of("name", queue, "limit", 1))
                  .get("items")
                  .equals(List.of()));
      assertThat(events).isEqualTo(expected);
      assertThat(errors).isEmpty();
    }
  }
}
