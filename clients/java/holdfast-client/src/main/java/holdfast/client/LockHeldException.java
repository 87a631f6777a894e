package holdfast.client;

/** Another client holds the lock, and did not release it within the wait. */
public final class LockHeldException extends HoldfastException {
  private static final long serialVersionUID = 1;

  LockHeldException(String code, String message, Fields details) {
    super(code, message, false, details.map(), null);
  }
}
