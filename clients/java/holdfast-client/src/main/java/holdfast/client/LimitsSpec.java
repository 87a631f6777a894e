package holdfast.client;

import java.time.Duration;
import java.util.function.Consumer;

/**
 * Changes to the limits of a queue or of tenants. A limit that is not set keeps its value.
 *
 * @param <S> the type that the methods return for chaining
 */
public abstract class LimitsSpec<S extends LimitsSpec<S>> {
  private Fields changes = Fields.NONE;

  LimitsSpec() {}

  /** Limits the items that all workers together hold at one time. Zero lifts the limit. */
  public S maxClaimed(int count) {
    return set("maxClaimed", count);
  }

  /**
   * Limits the stored items, including dead items. Further pushes fail with {@code QUEUE_FULL}.
   * Zero lifts the limit of a tenant, and is invalid for a queue.
   */
  public S maxItems(int count) {
    return set("maxItems", count);
  }

  /** Allows this many claims in any period of the given length. A count of zero lifts the limit. */
  public S rateLimit(int count, Duration window) {
    set("rateWindowMs", count == 0 ? null : Clock.millis("the window", window));
    return set("rateLimit", count);
  }

  S set(String name, Object value) {
    changes = changes.with(name, value);
    return self();
  }

  Fields collect(Consumer<S> customizer) {
    customizer.accept(self());
    return changes;
  }

  @SuppressWarnings("unchecked") // Each subclass is in this package, and passes itself as S.
  private S self() {
    return (S) this;
  }
}
