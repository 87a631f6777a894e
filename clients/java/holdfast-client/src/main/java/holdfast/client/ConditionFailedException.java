package holdfast.client;

import java.util.Optional;

/** A condition of a write was not met, so nothing was changed. */
public final class ConditionFailedException extends HoldfastException {
  private static final long serialVersionUID = 1;

  private final transient KeyValue current;

  /** Creates the exception for a key that does not exist, for example in a test double. */
  public ConditionFailedException(String message) {
    this(message, Fields.NONE);
  }

  /** Creates the exception for a key that exists, for example in a test double. */
  public ConditionFailedException(String message, KeyValue current) {
    super("CONDITION_FAILED", message);
    this.current = current;
  }

  ConditionFailedException(String message, Fields details) {
    super("CONDITION_FAILED", message, false, details.map(), null);
    this.current = details.has("current") ? KeyValue.from(details.object("current")) : null;
  }

  /** Returns the key as it was when the condition was checked, if the key existed. */
  public Optional<KeyValue> current() {
    return Optional.ofNullable(current);
  }
}
