package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** An item whose value has not been decoded until its handler's thread runs. */
final class ClaimedItem<T> extends ClaimedHold implements Item<T> {
  /** The longest delay that a node accepts. */
  private static final long MAX_DELAY_MS = Duration.ofDays(366).toMillis();

  private final String queue;
  private final Fields fields;
  private volatile T value;

  /** The result of a failed check. It does not count if {@link #ackWith} has ended the claim. */
  private volatile Loss foundLoss;

  /** The method with which the handler has last tried to record its own result. */
  private volatile String tried;

  private volatile HoldfastException rejection;

  ClaimedItem(Core core, HoldState state, String queue, Fields fields) {
    super(core, state);
    this.queue = queue;
    this.fields = fields;
  }

  void decode(Codec<T> codec) {
    try {
      value = codec.decode(fields.bytes("value"));
    } catch (Exception e) {
      throw new IllegalArgumentException(state.name + " cannot be decoded: " + e.getMessage(), e);
    }
  }

  @Override
  public String queue() {
    return queue;
  }

  @Override
  public long id() {
    return fields.number("id");
  }

  @Override
  public T value() {
    return value;
  }

  @Override
  public int attempt() {
    return (int) fields.number("attempt");
  }

  @Override
  public Optional<String> group() {
    return Optional.of(new String(fields.bytes("group"), UTF_8)).filter(group -> !group.isEmpty());
  }

  @Override
  public Map<String, String> labels() {
    return fields.texts("labels");
  }

  @Override
  public void ack() {
    checkNotSettling();
    settle("queue.ack", reference());
  }

  @Override
  public void ackWith(AckStep... steps) {
    tried = "ackWith";
    checkNotSettling();
    Stream.of(steps).forEach(step -> step.checkNamespace(core.settings.namespace()));
    var all = Stream.concat(Stream.of(new AckStep("ack", reference())), Stream.of(steps));
    try {
      settleUnlessRejected(
          "kv.txn", Fields.of("success", all.map(step -> step.fields.map()).toList()));
    } catch (HoldfastException e) {
      rejection = e;
      throw e;
    } finally {
      reportFoundLoss();
    }
  }

  /** A second acknowledgement could delete the item without the steps of the first. */
  private void checkNotSettling() {
    if (state.isSettling) {
      throw new IllegalStateException(
          "ackWith is in progress for " + state.name + "; wait for its result");
    }
  }

  @Override
  public void failWithDelay(String error, Duration delay) {
    tried = "failWithDelay";
    long delayMs = Math.min(Clock.millis("the delay", delay), MAX_DELAY_MS);
    settle("queue.nack", failure(error).with("delayMs", delayMs));
  }

  @Override
  public void fail(String error) {
    tried = "fail";
    settle("queue.nack", failure(error));
  }

  @Override
  public void failPermanently(String error) {
    tried = "failPermanently";
    settle("queue.nack", permanentFailure(error));
  }

  @Override
  public void giveBack(Duration delay) {
    tried = "giveBack";
    settle("queue.nack", returned().with("delayMs", Clock.millis("the delay", delay)));
  }

  /**
   * Throws if the handler has returned after its own result was rejected. The worker would
   * otherwise delete the item without the steps of {@link #ackWith}, or despite a failure.
   */
  void checkOwnResult() {
    if (tried != null && !isSettled()) {
      String why = rejection == null ? "" : ": " + rejection.getMessage();
      throw new IllegalStateException(
          "the handler returned although its " + tried + "() had not succeeded" + why, rejection);
    }
  }

  @Override
  public void extend() {
    checkHeld();
    long sentAtMs = Clock.now();
    state.extended(call("queue.extend", reference()), sentAtMs);
  }

  /** Tells the handler to stop if the item was purged. */
  void verify() {
    try {
      askIfHeld();
    } catch (LockLostException e) {
      foundLoss = e.loss();
      reportFoundLoss();
    }
  }

  private void reportFoundLoss() {
    if (foundLoss != null && !state.isSettling) {
      state.lose(foundLoss);
    }
  }

  @Override
  Map<String, Object> guard() {
    return Map.of("queue", queue, "token", token());
  }

  Fields reference() {
    return Fields.of("name", queue).with("token", token());
  }

  Fields returned() {
    return reference().with("outcome", "return");
  }

  Fields permanentFailure(String error) {
    return failure(error).with("outcome", "dead");
  }

  Fields failure(String error) {
    return reference().with("outcome", "retry").with("error", Texts.remark(error));
  }
}
