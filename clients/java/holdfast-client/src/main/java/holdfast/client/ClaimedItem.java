package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** An item whose value has not been decoded until its handler's thread runs. */
final class ClaimedItem<T> extends ClaimedHold implements Item<T> {
  private final String queue;
  private final Fields fields;
  private volatile T value;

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
    Map<String, String> labels = new LinkedHashMap<>();
    fields.object("labels").map().forEach((label, text) -> labels.put(label, String.valueOf(text)));
    return Collections.unmodifiableMap(labels);
  }

  @Override
  public void ack() {
    settle("queue.ack", reference());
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

  /** Fails and tells the handler to stop if the item was purged. */
  void verify() {
    call("kv.txn", Fields.of("heldBy", Map.of("queue", queue, "token", token())));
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
