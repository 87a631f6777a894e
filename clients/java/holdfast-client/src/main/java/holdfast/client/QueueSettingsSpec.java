package holdfast.client;

import java.time.Duration;
import java.util.Objects;

/** The changes of {@link WorkQueue#configure}. A setting that is not set keeps its value. */
public final class QueueSettingsSpec extends LimitsSpec<QueueSettingsSpec> {
  QueueSettingsSpec() {}

  /** Sets the number of failed attempts after which an item is dead. */
  public QueueSettingsSpec maxAttempts(int count) {
    return set("maxAttempts", count);
  }

  /** Sets the delay before the second attempt, which then doubles up to {@code longest}. */
  public QueueSettingsSpec retryDelay(Duration first, Duration longest) {
    set("retryMs", Clock.millis("the first delay", first));
    return set("retryMaxMs", Clock.millis("the longest delay", longest));
  }

  /** Makes a claim expire after this time, unless it is extended. Zero lifts the limit. */
  public QueueSettingsSpec maxRun(Duration limit) {
    return set("maxRunMs", Clock.millis("maxRun", limit));
  }

  /** Sets whether a dead item blocks its group until the item is requeued or purged. */
  public QueueSettingsSpec blockOnDead(boolean blocks) {
    return set("blockOnDead", blocks);
  }

  /**
   * Deletes each dead item this long after its death, including the items that are already dead. An
   * item that blocks its group never expires. The time is at least ten minutes, and needs the
   * permission {@code write}. Zero turns expiry off.
   */
  public QueueSettingsSpec keepDead(Duration time) {
    return set("keepDeadMs", Clock.millis("keepDead", time));
  }

  /**
   * Names the label that contains an item's priority: {@code high}, {@code normal} or {@code low}.
   * An item without the label is normal. An empty name turns priorities off.
   */
  public QueueSettingsSpec priorityLabel(String label) {
    return set("priorityLabel", Objects.requireNonNull(label));
  }
}
