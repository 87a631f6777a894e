package holdfast.client;

import static java.time.Duration.ofHours;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Loss.Reason;
import holdfast.testing.Response;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Starts each kind of work in the same way, so that one test can cover all kinds. */
abstract class EndingFixture extends WorkerFixture {
  /** No keep-alive is due during a test, and a wait for the margin of two hours fails the test. */
  static final Duration TTL = ofHours(10);

  private static final Pattern ENDING =
      Pattern.compile(
          "(lock\\.release|queue\\.n?ack|slot\\.finish|job\\.attach|lease\\.revoke) .*");

  /** The ways in which a program can hold something. */
  enum Kind {
    /** {@link DistributedLock#acquire}, in a try-with-resources statement. */
    HANDLE,
    /** {@link Election#campaign}, in a try-with-resources statement. */
    TERM,
    JDK_LOCK,
    FUNCTION,
    LEADER,
    ITEM,
    RUN;

    boolean isWorker() {
      return this == LEADER || isClaimed();
    }

    boolean isClaimed() {
      return this == ITEM || this == RUN;
    }

    boolean isInterrupted() {
      return this == FUNCTION || isWorker();
    }
  }

  /** The client of all work. */
  Holdfast client = connect(builder(proxy.endpoint()).ttl(TTL).timeout(ofHours(1)));

  /** One lock, election, queue or job, and the program that works on it. */
  final class Work {
    final Kind kind;
    final String subject;
    final Script<Hold> script = new Script<>();
    Worker worker;

    /** The latest call of the script. */
    Invocation<Hold> call;

    private final BlockingQueue<Loss> losses = new LinkedBlockingQueue<>();
    private final CompletableFuture<Optional<Throwable>> thrown = new CompletableFuture<>();
    private DistributedLock lock;
    private Job job;
    private boolean isAware = true;

    Work(Kind kind) {
      this(kind, name + "-" + kind);
    }

    Work(Kind kind, String subject) {
      this.kind = kind;
      this.subject = subject;
      this.lock = client.lock(subject);
      this.job = client.job(subject).cron(JobTest.RARELY);
    }

    /** Sets {@code maxHoldMs} or {@code maxRunMs}. */
    Work limitedTo(Duration limit) {
      switch (kind) {
        case ITEM -> ask("queue.configure", ",'maxRunMs':" + limit.toMillis());
        case RUN -> job = job.maxRun(limit);
        default -> ask("lock.configure", ",'maxHoldMs':" + limit.toMillis());
      }
      return this;
    }

    Work holdingAtMost(Duration limit) {
      lock = lock.holdAtMost(limit);
      return this;
    }

    /** Makes a worker's handler unable to notice an order to stop. */
    Work unaware() {
      isAware = false;
      return this;
    }

    /** Starts the program, and waits until it holds its lock, item or run. */
    Work begin() throws InterruptedException {
      request();
      offer();
      return next();
    }

    /** Starts the program, which then requests its lock, item or run. */
    void request() {
      switch (kind) {
        case LEADER -> work(client.election(subject).worker("a", script::handle));
        case ITEM -> work(client.queue(subject).worker(script::handle).ttl(TTL));
        case RUN -> work(job.worker(script::handle));
        default -> inBackground(this::hold);
      }
    }

    private void work(WorkerBuilder builder) {
      worker = start(isAware ? builder : builder.interruptOnLoss(false));
    }

    /** Gives a queue an item, or a job a run. */
    void offer() {
      if (kind == Kind.ITEM) {
        ask("queue.push", ",'value':'1'");
      } else if (kind == Kind.RUN) {
        post("job.run", "{'job':'" + subject + "'}");
      }
    }

    /** Waits for the next call. */
    Work next() throws InterruptedException {
      call = script.next();
      if (isAware) {
        call.hold.onLost(losses::add);
      }
      return this;
    }

    private void hold() {
      try {
        switch (kind) {
          case HANDLE -> useAndClose(lock.acquire());
          case TERM -> useAndClose(client.election(subject).campaign("a"));
          case JDK_LOCK -> useAndUnlock(lock.asJdkLock());
          default -> lock.run(script::handle);
        }
        thrown.complete(Optional.empty());
      } catch (Throwable e) {
        thrown.complete(Optional.of(e));
      }
    }

    private void useAndClose(Held held) throws Exception {
      try (held) {
        script.handle(held);
      }
    }

    private void useAndUnlock(FencedLock view) throws Exception {
      view.lock();
      try {
        script.handle(view.held());
      } finally {
        view.unlock();
      }
    }

    Response ask(String operation, String moreJson) {
      return post(operation, "{'name':'" + subject + "'" + moreJson + "}");
    }

    /** Throws unless the cluster considers the work the holder. */
    void writeFenced() {
      WriteOption fence =
          switch (kind) {
            case ITEM -> WriteOption.heldBy((Item<?>) call.hold);
            case RUN -> WriteOption.heldBy((Run) call.hold);
            default -> WriteOption.heldBy((Held) call.hold);
          };
      client.kv().put(name, "progress", fence);
    }

    Core core() {
      return ((BaseHold) call.hold).core;
    }

    /** Waits for the listener and the interrupt before any check can deliver them. */
    void assertTold(Reason reason) throws InterruptedException {
      assertThat(take(losses).reason()).as("%s", kind).isEqualTo(reason);
      until(() -> call.wasInterrupted == kind.isInterrupted());
      ClientFixture.assertLost(reason, call.hold::checkHeld);
      assertThat(call.hold.isHeld()).isFalse();
      assertThat(call.hold.remaining()).isZero();
    }

    void assertNotTold() {
      assertThat(call.state.order()).as("the order to stop of %s", kind).isNull();
      assertThat(losses).isEmpty();
      assertThat(call.wasInterrupted).isFalse();
    }

    /** Lets the work return, and waits until the client has sent the result. */
    void finish() {
      call.finish();
      call.awaitSettled();
    }

    /** Returns what the caller of a lock or of {@code campaign} has caught, or null. */
    Throwable thrown() throws Exception {
      return thrown.get(1, MINUTES).orElse(null);
    }

    /** A worker reports no loss to its program. */
    void assertCallerCaught(Reason reason) throws Exception {
      if (!kind.isWorker()) {
        assertThat(thrown())
            .isInstanceOfSatisfying(
                LockLostException.class, e -> assertThat(e.loss().reason()).isEqualTo(reason));
      }
      assertThat(call.wasInterrupted).isEqualTo(kind.isInterrupted());
    }
  }

  Work begin(Kind kind) throws InterruptedException {
    return new Work(kind).begin();
  }

  List<Work> all() {
    return Stream.of(Kind.values()).map(Work::new).toList();
  }

  /** Lists the requests that give something up, such as "queue.nack return + lease.revoke". */
  String sent() {
    return proxy.requests().stream()
        .filter(ENDING.asMatchPredicate())
        // A claim that is being cancelled after a loss may get the abandoned run, and returns it.
        .filter(request -> !request.contains("\"unused\""))
        .distinct() // Omits retries.
        .map(request -> request.replaceFirst(" (?:.*\"outcome\":\"(\\w+))?.*", " $1").strip())
        .collect(Collectors.joining(" + "));
  }
}
