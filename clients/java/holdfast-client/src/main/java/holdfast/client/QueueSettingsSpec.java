package holdfast.client;

import java.time.Duration;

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
}
