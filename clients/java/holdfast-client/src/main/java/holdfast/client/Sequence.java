package holdfast.client;

import java.time.Duration;
import java.util.Map;

/** A sequence, which issues each number once, starting at 1. */
public final class Sequence {
  private final Transport transport;
  private final Fields name;

  Sequence(Transport transport, String name) {
    this.transport = transport;
    this.name = Fields.of("name", name);
  }

  /** Returns the next number. A crash before the number is used leaves a gap. */
  public long next() {
    return next(name);
  }

  /** Returns the same number for every request with this key, for at least 30 days. */
  public long nextFor(String key) {
    return next(name.plus(Fields.of("key", key)));
  }

  /** Like {@link #nextFor(String)}, for another time. */
  public long nextFor(String key, Duration keep) {
    return next(name.plus(Fields.of("key", key)).with("keepMs", Clock.millis("the time", keep)));
  }

  /** Returns the same number in every attempt at this item. */
  public long nextFor(Item<?> item) {
    Fields params = name.with("item", Map.of("queue", item.queue(), "token", item.token()));
    return transport.callOn(BaseHold.leaseOf(item), "sequence.next", params, 0).number("first");
  }

  private long next(Fields params) {
    return transport.call("sequence.next", params).number("first");
  }
}
