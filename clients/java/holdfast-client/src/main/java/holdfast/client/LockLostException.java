package holdfast.client;

import java.util.Map;

/**
 * The caller no longer holds a lock, a leadership, a run or a queue item. Another client may have
 * taken over, so the caller must stop its work.
 */
public final class LockLostException extends HoldfastException {
  private static final long serialVersionUID = 1;

  private final Loss loss;

  /** Creates the exception that a {@link Hold} throws, for example in a test double. */
  public LockLostException(Loss loss, Throwable cause) {
    super("NOT_HELD", loss.message(), false, Map.of(), cause);
    this.loss = loss;
  }

  LockLostException(String code, String message, Fields details) {
    super(code, message, false, details.map(), null);
    this.loss =
        new Loss(
            Loss.reasonOf(details.text("reason")),
            message,
            details.text("by"),
            details.text("why"));
  }

  /** Returns why the hold was lost. */
  public Loss loss() {
    return loss;
  }
}
