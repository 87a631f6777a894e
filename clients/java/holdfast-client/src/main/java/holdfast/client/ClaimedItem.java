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
    checkNotSettling();
    var all = Stream.concat(Stream.of(new AckStep("ack", reference())), Stream.of(steps));
    try {
      settleUnlessRejected(
          "kv.txn", Fields.of("success", all.map(step -> step.fields.map()).toList()));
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
    long delayMs = Math.min(Clock.millis("the delay", delay), MAX_DELAY_MS);
    settle("queue.nack", failure(error).with("delayMs", delayMs));
  }

  @Override
  public void fail(String error) {
    settle("queue.nack", failure(error));
  }

  @Override
  public void failPermanently(String error) {
    settle("queue.nack", permanentFailure(error));
  }

  @Override
  public void giveBack(Duration delay) {
    settle("queue.nack", returned().with("delayMs", Clock.millis("the delay", delay)));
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
