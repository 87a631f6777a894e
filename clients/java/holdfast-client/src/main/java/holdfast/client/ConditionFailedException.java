package holdfast.client;

import java.util.Optional;

/** A condition of a write was not met, so nothing was changed. */
public final class ConditionFailedException extends HoldfastException {
  private static final long serialVersionUID = 1;

  ConditionFailedException(String message, Fields details) {
    super("CONDITION_FAILED", message, false, details.map(), null);
  }

  /** Returns the key as it was when the condition was checked, if the key existed. */
  public Optional<KeyValue> current() {
    Fields details = new Fields(details());
    return details.has("current")
        ? Optional.of(KeyValue.from(details.object("current")))
        : Optional.empty();
  }
}
