package holdfast.client;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.EndingInTimeTest.Pause;
import holdfast.client.HoldfastException.Outcome;
import holdfast.client.ScriptedStreams.Request;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.logging.Logger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * The conformance scenarios for watches and observers, whose own nodes speak only WebSocket, and
 * the cases that are specific to HTTP.
 */
@Isolated("All clients of a JVM share the clock and the log.")
class StreamScenariosTest extends WatchFixture {
  private final AtomicReference<String> token = new AtomicReference<>("t1");
  private ScriptedStreams node;
  private Holdfast hf;
  private Request first;

  @BeforeEach
  void startNode() throws IOException {
    node = closedLater(new ScriptedStreams());
    var builder = new HoldfastBuilder(Map.of()).endpoints(node.endpoint()).timeout(PATIENCE);
    hf = connect(builder.tokenSupplier(token::get));
  }

  private <T> Watch<T> started(Callable<Watch<T>> start) throws Exception {
    Task<Watch<T>> task = inBackground(start);
    first = node.next().accept();
    return task.get();
  }

  private Watch<KeyChange> watch() throws Exception {
    return started(() -> hf.kv().watchPrefix("a"));
  }

  private Watch<Election.Change> observer() throws Exception {
    return started(hf.election("e")::observe);
  }

  /** Ends the first stream, and accepts its successor. */
  private Request resumed(long revision, long expectedFrom) throws Exception {
    node.revision = revision;
    first.end();
    Request second = node.next();
    assertThat(second.from()).isEqualTo(expectedFrom);
    return second.accept();
  }

  @Test
  void aWatchResumesAfterTheLastDeliveredRevision() throws Exception {
    var watch = watch();
    first.put(11, "a1");
    assertThat(next(watch).key()).isEqualTo("a1");
    resumed(20, 12).put(12, "a2");
    assertThat(next(watch).key()).isEqualTo("a2");
  }

  @Test
  void aWatchWithoutEventsResumesFromItsStartRevision() throws Exception {
    watch();
    assertThat(first.from()).isEqualTo(11);
    resumed(20, 11);
  }

  @Test
  void aWatchFailsIfItsRevisionHasLeftTheHistory() throws Exception {
    var watch = watch();
    first.put(11, "a1").reset(90).put(91, "a2");
    assertThat(next(watch).key()).isEqualTo("a1");
    assertFailsWith("HISTORY_GONE", watch);
    assertFailsWith("HISTORY_GONE", watch);
  }

  @Test
  void aWatchThatAnOverloadedNodeRejectsIsRetriedAfterGrowingPauses() throws Exception {
    var task = inBackground(() -> hf.kv().watchPrefix("a"));
    Request request = node.next();
    for (long leastMs : List.of(250, 500)) {
      long rejectedAtMs = Clock.now();
      request.reject("OVERLOADED", true);
      request = node.next();
      assertThat(request.atMs() - rejectedAtMs).isGreaterThanOrEqualTo(leastMs);
    }
    request.accept().put(11, "a1");
    assertThat(next(task.get()).key()).isEqualTo("a1");
  }

  @Test
  void aWatchContinuesWithANewToken() throws Exception {
    var watch = watch();
    token.set("t2");
    first.fail("NOT_AUTHENTICATED", false);
    Request request = node.next();
    while (!request.authorization().equals("Bearer t2")) {
      request.reject("NOT_AUTHENTICATED", false);
      request = node.next();
    }
    assertThat(request.from()).isEqualTo(11);
    request.accept().put(21, "a2");
    assertThat(next(watch).key()).isEqualTo("a2");
  }

  @Test
  void aWatchResumesAfterTheLastProgressNotification() throws Exception {
    var watch = watch();
    first.put(11, "a1").write("id: 50\n\n: keep-alive\n\n");
    assertThat(next(watch).key()).isEqualTo("a1");
    resumed(50, 51);
  }

  @Test
  void anObserverFollowsTheLeaderAcrossAReconnectAndAGapInTheHistory() throws Exception {
    var observer = observer();
    assertThat(first.params().map()).isEqualTo(Map.of("name", "e"));
    first.leader(10, "one").leader(11, null);
    assertThat(nextLeader(observer)).isEqualTo("one");
    assertThat(nextLeader(observer)).isEqualTo("nobody");
    first = resumed(90, 12).reset(90);
    // The current leader has not arrived yet, so the observer must not resume after the reset.
    resumed(90, 0).leader(90, "two");
    assertThat(nextLeader(observer)).isEqualTo("two");
  }

  @Test
  void anObserverSkipsNoTermIfItsStreamFailsBeforeTheFirstLeader() throws Exception {
    var observer = observer();
    resumed(20, 11).leader(11, "one");
    assertThat(nextLeader(observer)).isEqualTo("nobody");
    assertThat(nextLeader(observer)).isEqualTo("one");
  }

  @Test
  void aWatchThatAnOverloadedNodeRejectsKeepsItsFirstRevision() throws Exception {
    var task = inBackground(() -> hf.kv().watchPrefix("a"));
    Request rejected = node.next();
    node.revision = 20;
    rejected.reject("OVERLOADED", true);
    assertThat(node.next().accept().from()).isEqualTo(11);
    task.get();
  }

  @Test
  void aStreamThatIsNeverAnsweredNamesBuffering() {
    var builder = new HoldfastBuilder(Map.of()).endpoints(node.endpoint()).timeout(ofSeconds(3));
    var impatient = connect(builder);
    assertThatThrownBy(() -> impatient.kv().watchPrefix("a")).hasMessageContaining("buffering");
  }

  @Test
  void aWatchFailsOnAnotherCluster() throws Exception {
    var watch = watch();
    node.clusterId = "b";
    first.end();
    assertFailsWith("HISTORY_GONE", watch);
  }

  @Test
  void aNewMemberIsNotMistakenForAnotherCluster() throws Exception {
    var watch = watch();
    node.clusterId = "0".repeat(16);
    first.end();
    eventually().until(() -> node.statusCount.get() > 2);
    node.clusterId = "a";
    node.next().accept().put(11, "a1");
    assertThat(next(watch).key()).isEqualTo("a1");
  }

  @Test
  void aWatchFailsOnARecreatedClusterWithTheSameId() throws Exception {
    var watch = watch();
    first.put(12, "a1");
    node.revision = 11;
    first.end();
    assertThat(next(watch).key()).isEqualTo("a1");
    assertFailsWith("HISTORY_GONE", watch);
  }

  @Test
  void anObserverBeginsAgainOnARecreatedCluster() throws Exception {
    var observer = observer();
    first.leader(10, "one");
    assertThat(nextLeader(observer)).isEqualTo("one");
    first = resumed(3, 0).leader(3, "two");
    assertThat(nextLeader(observer)).isEqualTo("two");
    resumed(3, 4);
  }

  @Test
  void aWatchFromAFutureRevisionIsNotMistakenForARecreatedCluster() throws Exception {
    started(() -> hf.kv().watch("a", 100));
    resumed(10, 100);
  }

  @Test
  void aMessageThatWasCutOffIsRequestedAgain() throws Exception {
    watch();
    first.write("id: 11\ndata: {'changes':[]}\n");
    resumed(20, 11);
  }

  @Test
  void onlyARetryableFailureIsRetried() throws Exception {
    var watch = watch();
    first.fail("SLOW_READER", true);
    node.next().accept().fail("PERMISSION_DENIED", false);
    assertFailsWith("PERMISSION_DENIED", watch);
  }

  @Test
  void aPermanentRejectionFailsTheStart() throws Exception {
    var task =
        inBackground(
            () -> assertFails("TOO_MANY_WATCHES", Outcome.NOT_APPLIED, () -> hf.kv().watch("a")));
    node.next().reject("TOO_MANY_WATCHES", false);
    task.get();
  }

  @Test
  void aStreamThatIsRejectedAsPipelinedGetsANewConnection() throws Exception {
    var task = inBackground(() -> hf.kv().watchPrefix("a"));
    Request rejected = node.next();
    var previous = rejected.exchange().getRemoteAddress();
    rejected.reject("INVALID_REQUEST", false);
    Request second = node.next().accept().put(11, "a1");
    assertThat(second.exchange().getRemoteAddress()).isNotEqualTo(previous);
    assertThat(next(task.get()).key()).isEqualTo("a1");
  }

  @Test
  void aProxyMayCloseTheConnectionAfterEachResponse() throws Exception {
    node.keepsAlive = false;
    var watch = watch();
    first.put(11, "a1");
    assertThat(next(watch).key()).isEqualTo("a1");
  }

  @Test
  void aSilentStreamIsReplaced() throws Exception {
    watch();
    var second = inBackground(node::next);
    eventually()
        .pollInterval(ofSeconds(1))
        .until(
            () -> {
              if (!second.isDone()) {
                Pause.FREEZE.last(ofSeconds(20));
              }
              return second.isDone();
            });
    assertThat(second.get().from()).isEqualTo(11);
  }

  @Test
  void aRequestWithoutAResponseIsSentAgain() throws Exception {
    var task = inBackground(() -> hf.kv().watchPrefix("a"));
    node.next();
    Pause.FREEZE.last(ofSeconds(2));
    node.next().accept().put(11, "a1");
    assertThat(next(task.get()).key()).isEqualTo("a1");
  }

  @Test
  void aStreamThatIsRejectedForAMinuteIsLoggedOnce() throws Exception {
    List<String> logged = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger("holdfast");
    logger.setFilter(record -> !logged.add(record.getMessage()));
    closedLater(() -> logger.setFilter(null));
    var watch = watch();
    first.end();
    for (int count : List.of(0, 0, 1, 1)) {
      Request request = node.next();
      assertThat(logged).hasSize(count);
      Pause.FREEZE.last(ofSeconds(35));
      request.reject("UNAVAILABLE", true);
    }
    node.next().accept().put(11, "a1");
    assertThat(next(watch).key()).isEqualTo("a1");
    assertThat(logged).singleElement().asString().contains("rejected for a minute", "prefix=a");
  }
}
