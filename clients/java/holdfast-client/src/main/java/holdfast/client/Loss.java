package holdfast.client;

import java.io.Serializable;

/**
 * Why the work under a {@link Hold} must stop.
 *
 * @param reason the kind of loss
 * @param message a sentence for a log
 * @param by who broke the lock or stopped the run, or an empty string
 * @param why the reason that they gave, or an empty string
 */
public record Loss(Reason reason, String message, String by, String why) implements Serializable {
  /** The kinds of loss. */
  public enum Reason {
    /** No keep-alive succeeded in time, so the lease may expire soon. */
    UNPROVEN,
    /** The lease has expired, a time limit was reached, or an item's claim has ended. */
    EXPIRED,
    /** The lease was revoked, or the lock was released. */
    REVOKED,
    /** Another client broke or deleted the lock, or the permission was revoked. */
    BROKEN,
    /** An operator has stopped the run. */
    STOPPED,
    /** The client is closing, or the worker has stopped and its drain time is over. */
    CLOSED
  }

  static Loss of(Reason reason, String name, String explanation, Fields blame) {
    String by = blame.text("by");
    String why = blame.text("why");
    String suffix = (by.isEmpty() ? "" : " by " + by) + (why.isEmpty() ? "" : " (" + why + ")");
    return new Loss(
        reason, name + " is no longer held: " + explanation + suffix + "; stop the work", by, why);
  }

  /** Converts the cluster's account of an ended grant or lease, or of a deadline. */
  static Loss reported(String name, Fields ended) {
    String reason = ended.text("reason");
    String explanation =
        switch (reason) {
          case "overdue" -> "it has reached its time limit";
          case "denied" -> "the permission was revoked";
          case "broken", "deleted", "released" -> "it was " + reason;
          case "revoked" -> "its lease was revoked";
          case "expired" -> "its lease has expired";
          default -> "the cluster has ended it";
        };
    return of(reasonOf(reason), name, explanation, ended);
  }

  static Reason reasonOf(String reported) {
    return switch (reported) {
      case "broken", "deleted", "denied" -> Reason.BROKEN;
      case "revoked", "released" -> Reason.REVOKED;
      default -> Reason.EXPIRED;
    };
  }
}
