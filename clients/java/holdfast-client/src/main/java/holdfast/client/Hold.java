package holdfast.client;

import java.time.Duration;
import java.util.function.Consumer;

/**
 * Something that the caller holds for a limited time: a lock, a leadership, a run or a queue item.
 * The client renews it, and reports its loss a margin before it can pass to another client.
 */
public interface Hold {
  /** Returns the fencing token, which is greater than the token of every earlier holder. */
  long token();

  /** Returns whether the work may continue. Once this is false, it stays false. */
  boolean isHeld();

  /**
   * Checks {@link #isHeld}, without a request to the cluster.
   *
   * @throws LockLostException if the work must stop
   */
  void checkHeld();

  /** Returns how long the work could continue if no further keep-alive succeeded. */
  Duration remaining();

  /**
   * Calls the listener once, on one of the client's threads, when the work must stop. Use it to
   * cancel what an interrupt does not stop, such as a JDBC statement.
   */
  void onLost(Consumer<Loss> listener);
}
