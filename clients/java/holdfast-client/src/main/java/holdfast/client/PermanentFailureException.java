package holdfast.client;

/**
 * Thrown by the handler of a queue if a retry cannot succeed, for example because the item is
 * invalid. The worker marks the item as dead, even if another exception wraps this one.
 */
public class PermanentFailureException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates an exception whose message operators see as the item's error. */
  public PermanentFailureException(String message) {
    super(message);
  }

  /** Creates an exception with a cause. */
  public PermanentFailureException(String message, Throwable cause) {
    super(message, cause);
  }
}
