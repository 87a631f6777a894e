package holdfast.client;

import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;

/** A request has failed, either in the cluster or in the client. */
public class HoldfastException extends RuntimeException {
  /** Whether a failed request took effect. */
  public enum Outcome {
    /** The request had no effect, and never will. */
    NOT_APPLIED,
    /** The request may have taken effect, so read the current state before you repeat it. */
    UNKNOWN
  }

  private static final long serialVersionUID = 1;
  private static final String UNKNOWN_NOTE = "; the request may have taken effect";

  private final String code;
  private final boolean isUnknown;
  private final transient Map<String, Object> details;
  private boolean isTemporary;

  /** Creates a permanent failure of a request that had no effect, for example in a test double. */
  public HoldfastException(String code, String message) {
    this(code, message, Outcome.NOT_APPLIED, false);
  }

  /**
   * Creates any failure, for example in a test double. In an outage, the client throws the code
   * {@code UNAVAILABLE} as a temporary failure, with either outcome.
   */
  public HoldfastException(String code, String message, Outcome outcome, boolean isTemporary) {
    this(Objects.requireNonNull(code), message, outcome.equals(Outcome.UNKNOWN), Map.of(), null);
    this.isTemporary = isTemporary;
  }

  HoldfastException(
      String code,
      String message,
      boolean isUnknown,
      Map<String, Object> details,
      Throwable cause) {
    super(isUnknown && !message.endsWith(UNKNOWN_NOTE) ? message + UNKNOWN_NOTE : message, cause);
    this.code = code;
    this.isUnknown = isUnknown;
    this.details = Collections.unmodifiableMap(details);
  }

  /** Converts the error object of a response. */
  static HoldfastException of(
      String operation, Fields error, boolean isUnknown, boolean isTemporary) {
    String code = error.text("code");
    String message = operation + ": " + error.text("message");
    Fields details = error.object("details");
    HoldfastException converted =
        switch (code) {
          case "LOCK_HELD", "WAIT_TIMEOUT" -> new LockHeldException(code, message, details);
          case "CONDITION_FAILED" -> new ConditionFailedException(message, details);
          case "NOT_HELD", "NOT_CLAIMED" -> new LockLostException(code, message, details);
          default -> new HoldfastException(code, message, isUnknown, details.map(), null);
        };
    converted.isTemporary = isTemporary;
    return converted;
  }

  static HoldfastException local(String code, String message) {
    return new HoldfastException(code, message);
  }

  /**
   * Returns a code from the reference of errors, such as {@code PERMISSION_DENIED}. The client adds
   * {@code CLOSED}, and {@code STUCK} for a function that ignores the order to stop. It reports an
   * interrupt as {@code CANCELLED}, and a timeout as the last temporary error.
   */
  public String code() {
    return code;
  }

  /** Returns whether the request took effect. */
  public Outcome outcome() {
    return isUnknown ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
  }

  /** Returns further fields, which depend on the code. */
  public Map<String, Object> details() {
    return details == null ? Map.of() : details;
  }

  /** Returns whether the cluster could not serve the request for now, as during an outage. */
  public boolean isTemporary() {
    return isTemporary;
  }

  boolean is(String... codes) {
    return Arrays.asList(codes).contains(code);
  }

  HoldfastException asTemporary() {
    isTemporary = true;
    return this;
  }

  /** Returns this failure as that of a series of requests, of which some may have taken effect. */
  HoldfastException asUnknown(String message) {
    var unknown = new HoldfastException(code, message, true, details(), this);
    unknown.isTemporary = isTemporary;
    return unknown;
  }

  HoldfastException withMessage(String message) {
    return new HoldfastException(code, message, isUnknown, details(), getCause()).asTemporary();
  }
}
