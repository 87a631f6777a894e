package holdfast.client;

import java.time.Duration;

/** The limits of a queue or a tenant. Zero means no limit. */
public final class QueueLimits {

  private final Fields fields;

  QueueLimits(Fields fields) {
    this.fields = fields;
  }

  /** Returns how many items all workers together can hold at one time. */
  public int maxClaimed() {
    return (int) fields.number("maxClaimed");
  }

  /** Returns how many items can be stored, including dead items. */
  public int maxItems() {
    return (int) fields.number("maxItems");
  }

  /** Returns how many items can be claimed in any {@link #rateWindow}. */
  public int rateLimit() {
    return (int) fields.number("rateLimit");
  }

  /** Returns the period of {@link #rateLimit}. */
  public Duration rateWindow() {
    return fields.duration("rateWindowMs");
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
