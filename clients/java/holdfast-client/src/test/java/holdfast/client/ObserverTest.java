package holdfast.client;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

class ObserverTest extends QueueFixture {
  private final BlockingQueue<String> ended = new LinkedBlockingQueue<>();
  private final ThreadLocal<String> scope = new ThreadLocal<>();

  /** The faulty hooks must affect neither the work nor the recording hook between them. */
  private final Holdfast observed =
      connect(
          builder(proxy.endpoint())
              .observer(
                  work -> {
                    throw new AssertionError("before");
                  })
              .observer(this::record)
              .observer(work -> null)
              .observer(
                  work ->
                      (outcome, error) -> {
                        throw new AssertionError("after");
                      }));

  private WorkObserver.Ending record(WorkObserver.Work work) {
    Thread began = Thread.currentThread();
    if (work.isScoped()) {
      scope.set(work.name());
    }
    return (outcome, error) -> {
      assertThat(!work.isScoped() || began.equals(Thread.currentThread())).isTrue();
      assertThat(Thread.currentThread().getName()).doesNotContain("timer", "renewer");
      scope.remove();
      ended.add(work.kind() + " " + outcome + (error == null ? "" : " " + error.getMessage()));
    };
  }

  @Test
  void observesFunctionsUnderALock() throws Exception {
    assertThat(observed.lock(name).<String>withLock(held -> scope.get())).isEqualTo(name);
    assertThatThrownBy(
            () ->
                observed
                    .lock(name)
                    .run(
                        held -> {
                          throw new IOException("disk");
                        }))
        .hasMessage("disk");
    assertThatThrownBy(() -> observed.lock(name).run(this::forceBreak))
        .isInstanceOf(LockLostException.class);
    assertThat(ended).containsExactly("LOCK SUCCESS", "LOCK FAILURE disk", "LOCK STOPPED");
  }

  private void forceBreak(Held held) {
    post("lock.break", "{'key':'" + held.key() + "','force':true}");
  }

  @Test
  void observesAHandleUntilItIsClosedOrLost() throws Exception {
    observed.lock(name).acquire().close();
    assertThat(take(ended)).isEqualTo("LOCK SUCCESS");
    observed.election(name).campaign("a").close();
    assertThat(take(ended)).isEqualTo("LEADERSHIP SUCCESS");
    Held expiring = observed.lock(name).acquire();
    assertThat(scope.get()).isNull();
    expiring.holdAtMost(ofSeconds(1));
    assertThat(take(ended)).isEqualTo("LOCK STOPPED");
    assertThatThrownBy(expiring::close).isInstanceOf(LockLostException.class);
    assertThat(ended).isEmpty();
  }

  @Test
  void observesWhatWasRecordedForAnItem() throws Exception {
    configure("'maxAttempts':1");
    start(observed.queue(name, Codec.text()).worker(script).ttl(LONG));
    begin().finishWith(item -> assertThat(scope.get()).isEqualTo(name));
    assertThat(take(ended)).isEqualTo("ITEM SUCCESS");
    assertThat(items().list("items")).isEmpty();
    begin().fail(new IOException("disk"));
    assertThat(take(ended)).isEqualTo("ITEM FAILURE disk");
    begin().finishWith(item -> item.fail("invalid"));
    assertThat(take(ended)).isEqualTo("ITEM FAILURE");
    begin().finishWith(item -> item.giveBack(ofHours(1)));
    assertThat(take(ended)).isEqualTo("ITEM STOPPED");
    proxy.reject("queue.ack", "PERMISSION_DENIED");
    begin().finish();
    assertThat(take(ended)).startsWith("ITEM FAILURE queue.ack");
  }

  @Test
  void observesRunsAndTerms() throws Exception {
    var runs = new Script<Run>();
    start(observed.job(name).cron(JobTest.RARELY).worker(runs));
    post("job.run", "{'job':'NAME'}");
    runs.next().finish();
    assertThat(take(ended)).isEqualTo("RUN SUCCESS");

    var terms = new Script<Leadership>();
    Worker leader = start(observed.election(name + "/e").worker("a", terms).continueOnError(true));
    terms.next().fail(new IOException("disk"));
    assertThat(take(ended)).isEqualTo("LEADERSHIP FAILURE disk");
    Invocation<Leadership> term = terms.next();
    leader.stop();
    term.fail(new InterruptedException());
    assertThat(take(ended)).isEqualTo("LEADERSHIP STOPPED");
  }
}
