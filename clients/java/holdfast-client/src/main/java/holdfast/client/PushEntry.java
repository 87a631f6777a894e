package holdfast.client;

import java.util.List;

/**
 * A value for {@link WorkQueue#pushAll}, together with its options.
 *
 * @param <T> the type of the value
 */
public final class PushEntry<T> {
  private final T value;
  private final List<PushOption> options;

  private PushEntry(T value, List<PushOption> options) {
    this.value = value;
    this.options = options;
  }

  /** Takes the same arguments as {@link WorkQueue#push}. */
  public static <T> PushEntry<T> of(T value, PushOption... options) {
    return new PushEntry<>(value, List.of(options));
  }

  Fields encode(Codec<? super T> codec) {
    byte[] bytes;
    try {
      bytes = codec.encode(value);
    } catch (Exception e) {
      throw new IllegalArgumentException("the item cannot be encoded: " + e.getMessage(), e);
    }
    Fields params = Fields.NONE.withBytes("value", bytes);
    for (PushOption option : options) {
      params = params.plus(option.fields);
    }
    return params;
  }
}
