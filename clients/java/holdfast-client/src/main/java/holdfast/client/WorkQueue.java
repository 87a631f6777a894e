package holdfast.client;

import java.util.Objects;

/**
 * A queue whose items are retried until a worker acknowledges them. The first push creates it.
 *
 * @param <T> the type of the values
 */
public final class WorkQueue<T> {
  /**
   * The result of a push.
   *
   * @param id the item's ID
   * @param isDuplicate whether an earlier item had the same dedupe key, so that nothing was added
   */
  public record Pushed(long id, boolean isDuplicate) {}

  private final Core core;
  private final String name;
  private final Codec<T> codec;

  WorkQueue(Core core, String name, Codec<T> codec) {
    this.core = core;
    this.name = Objects.requireNonNull(name);
    this.codec = Objects.requireNonNull(codec);
  }

  /** Adds an item. Items keep the order of pushes that have returned one after the other. */
  public Pushed push(T value, PushOption... options) {
    byte[] bytes;
    try {
      bytes = codec.encode(value);
    } catch (Exception e) {
      throw new IllegalArgumentException("the item cannot be encoded: " + e.getMessage(), e);
    }
    Fields params = Fields.of("name", name).withBytes("value", bytes);
    for (PushOption option : options) {
      params = params.plus(option.fields);
    }
    Fields response = core.transport.call("queue.push", params);
    return new Pushed(response.number("id"), response.flag("duplicate"));
  }

  /** Prepares a worker that calls the handler for each item. */
  public WorkerBuilder worker(Handler<Item<T>> handler) {
    Objects.requireNonNull(handler);
    return WorkerBuilder.forQueue(
        core, settings -> new QueueWorker<>(core, name, codec, handler, settings));
  }
}
