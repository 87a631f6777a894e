package holdfast.client;

/** Another client holds the lock, and did not release it within the wait. */
public final class LockHeldException extends HoldfastException {
  private static final long serialVersionUID = 1;

  /** Creates the exception of a wait that has timed out, for example in a test double. */
  public LockHeldException(String message) {
    this("WAIT_TIMEOUT", message, Fields.NONE);
  }

  LockHeldException(String code, String message, Fields details) {
    super(code, message, false, details.map(), null);
  }
}
