package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;

/**
 * Converts the values of a {@link WorkQueue}. The clients for other languages expect JSON in UTF-8
 * by default.
 *
 * @param <T> the type of the values
 */
public interface Codec<T> {
  /**
   * One direction of a codec.
   *
   * @param <A> the input
   * @param <B> the output
   */
  @FunctionalInterface
  interface Conversion<A, B> {
    /** Converts the input. */
    B apply(A input) throws Exception;
  }

  /** Returns the bytes to store. */
  byte[] encode(T value) throws Exception;

  /** Returns the value. An exception fails the attempt, and a newer worker may retry the item. */
  T decode(byte[] bytes) throws Exception;

  /**
   * Combines two functions, as in {@code Codec.of(mapper::writeValueAsBytes, bytes ->
   * mapper.readValue(bytes, Order.class))}.
   */
  static <T> Codec<T> of(Conversion<T, byte[]> encoder, Conversion<byte[], T> decoder) {
    return new Codec<>() {
      @Override
      public byte[] encode(T value) throws Exception {
        return encoder.apply(value);
      }

      @Override
      public T decode(byte[] bytes) throws Exception {
        return decoder.apply(bytes);
      }
    };
  }

  /**
   * Stores maps, lists, strings, numbers and booleans as JSON. Integers are read as {@code Long} or
   * {@code BigInteger}, and other numbers as {@code Double}. A {@code BigDecimal} that would lose
   * digits of its fraction is rejected. Decoding fails if a {@code Double} would overflow, or would
   * round a whole number.
   */
  static Codec<Object> json() {
    return of(Json::write, Json::read);
  }

  /** Stores text as UTF-8, without the quotes of a JSON string. */
  static Codec<String> text() {
    return of(
        text -> text.getBytes(UTF_8),
        bytes -> UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString());
  }

  /** Stores bytes as they are. */
  static Codec<byte[]> bytes() {
    return of(bytes -> bytes, bytes -> bytes);
  }
}
