package holdfast.client;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;

/** An option of {@link WorkQueue#push}. */
public final class PushOption {
  final Fields fields;

  private PushOption(Fields fields) {
    this.fields = fields;
  }

  /** Items of the same group are processed one at a time, in order. */
  public static PushOption group(String group) {
    return new PushOption(Fields.of("group", group));
  }

  /** Keeps workers from claiming the item for this long. */
  public static PushOption delay(Duration delay) {
    return new PushOption(Fields.of("delayMs", Clock.millis("the delay", delay)));
  }

  /** Keeps workers from claiming the item until the cluster's wall clock reaches this time. */
  public static PushOption at(Instant time) {
    return new PushOption(Fields.of("atMs", time.toEpochMilli()));
  }

  /**
   * Makes further pushes with this key add nothing, for 10 minutes or until the item is claimed.
   */
  public static PushOption dedupeKey(String key) {
    return new PushOption(Fields.of("dedupeKey", key));
  }

  /** Like {@link #dedupeKey(String)}, for another time. */
  public static PushOption dedupeKey(String key, Duration time) {
    return new PushOption(
        Fields.of("dedupeKey", key).with("dedupeMs", Clock.millis("the time", time)));
  }

  /** Attaches labels, which {@link Item#labels} returns. */
  public static PushOption labels(Map<String, String> labels) {
    return new PushOption(Fields.of("labels", Map.copyOf(labels)));
  }
}
