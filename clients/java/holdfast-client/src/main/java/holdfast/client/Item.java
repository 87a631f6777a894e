package holdfast.client;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * A claimed item of a {@link WorkQueue}. The worker acknowledges it when the handler returns, and
 * counts a failed attempt when the handler throws.
 *
 * <p>The handler can also settle the item itself, with {@link #ack}, {@link #fail}, {@link
 * #failPermanently} or {@link #giveBack}. These methods wait through an outage and ignore
 * interrupts. Afterwards, the worker records nothing more, and no longer tells the handler to stop.
 *
 * @param <T> the type of the value
 */
public interface Item<T> extends Hold {
  /** Returns the name of the queue. */
  String queue();

  /** Returns the ID, which stays the same in every attempt. */
  long id();

  /** Returns the decoded value. */
  T value();

  /** Returns the number of this attempt, starting at 1. */
  int attempt();

  /** Returns the group whose items are processed in order. */
  Optional<String> group();

  /** Returns the labels with which the item was pushed. */
  Map<String, String> labels();

  /**
   * Deletes the item as done. A handler that has finished although it was told to stop must call
   * this, because its return may mean that it quit early.
   *
   * @throws LockLostException if the claim has ended, so that the item may be processed again
   */
  void ack();

  /** Counts a failed attempt. The item is retried, unless its attempts are used up. */
  void fail(String error);

  /**
   * Marks the item as dead, without further attempts. Throwing {@link PermanentFailureException}
   * has the same effect. The default implementation, which serves test doubles, calls {@link
   * #fail}.
   */
  default void failPermanently(String error) {
    fail(error);
  }

  /** Makes the item available again after a delay, without counting an attempt. */
  void giveBack(Duration delay);

  /** Restarts the queue's {@code maxRunMs} for this item. */
  void extend();
}
