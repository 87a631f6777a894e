package holdfast.client;

import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * An item that has been listed, not claimed.
 *
 * @param <T> the type of the value
 */
public final class ListedItem<T> {
  /** The state of an item. */
  public enum State {
    /** Waiting for a worker, or for a limit. */
    READY,
    /** Waiting for an earlier item of its group, or for the running item of its key. */
    BLOCKED,
    /** Waiting for a delay, a time or a retry. */
    DELAYED,
    /** Held by a worker. */
    CLAIMED,
    /** No longer retried. */
    DEAD
  }

  private final Fields fields;
  private final Codec<T> codec;

  ListedItem(Fields fields, Codec<T> codec) {
    this.fields = fields;
    this.codec = codec;
  }

  /**
   * Decodes the value.
   *
   * @throws IllegalArgumentException if the queue's codec rejects the value
   */
  public T value() {
    try {
      return codec.decode(bytes());
    } catch (Exception e) {
      throw new IllegalArgumentException(
          "item " + id() + " cannot be decoded: " + e.getMessage(), e);
    }
  }

  /** Returns the encoded value. */
  public byte[] bytes() {
    return fields.bytes("value");
  }

  /** Returns the item's ID. */
  public long id() {
    return fields.number("id");
  }

  /** Returns the state at the time of the listing. */
  public State state() {
    return State.valueOf(fields.text("state").toUpperCase(Locale.ROOT));
  }

  /** Returns the group whose items are processed in order. */
  public Optional<String> group() {
    return fields.optionalText("group");
  }

  /** Returns the labels with which the item was pushed. */
  public Map<String, String> labels() {
    return fields.texts("labels");
  }

  /** Returns the number of times that the item has been claimed. */
  public int attempt() {
    return (int) fields.number("attempt");
  }

  /** Returns the error of the last failed attempt. */
  public Optional<String> error() {
    return fields.optionalText("error");
  }

  /** Returns the worker that has claimed the item. */
  public Optional<String> owner() {
    return fields.optionalText("owner");
  }

  /** Returns the time since the push. */
  public Duration age() {
    return fields.duration("ageMs");
  }

  /** Returns the time until the item's delay or claim expires, or zero. */
  public Duration dueIn() {
    return fields.duration("dueInMs");
  }

  /** Returns the dedupe key, while the item holds it. Listings show only keys with a mode. */
  public Optional<String> dedupeKey() {
    return fields.optionalText("dedupeKey");
  }

  /** Returns whether the node knows that the item's key has a newer value, or was cancelled. */
  public boolean isSuperseded() {
    return fields.flag("superseded");
  }

  /** Returns {@code high}, {@code normal} or {@code low} if the queue has priorities. */
  public Optional<String> priority() {
    return fields.optionalText("priority");
  }

  @Override
  public String toString() {
    return "item " + id() + " (" + fields.text("state") + ")";
  }
}
