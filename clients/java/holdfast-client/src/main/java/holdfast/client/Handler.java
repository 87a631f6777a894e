package holdfast.client;

/**
 * The function that a {@link Worker} calls for each item, run or term of leadership. The thread is
 * interrupted when the work must stop.
 *
 * @param <T> an {@link Item}, a {@link Run} or a {@link Leadership}
 */
@FunctionalInterface
public interface Handler<T extends Hold> {
  /** Does the work. An exception means that the work has failed. */
  void handle(T hold) throws Exception;
}
