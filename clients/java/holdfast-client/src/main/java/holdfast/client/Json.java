package holdfast.client;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamWriteFeature;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Converts between JSON and maps, lists, strings, numbers and booleans. */
final class Json {
  /** Jackson interns names in a map that the application shares, and whose writers take locks. */
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          .disable(JsonFactory.Feature.INTERN_FIELD_NAMES)
          // Different keys of a map, such as 1 and "1", can become the same name.
          .enable(StreamWriteFeature.STRICT_DUPLICATE_DETECTION)
          .build();

  /** From this magnitude on, a double cannot hold every integer. */
  private static final double LARGE = 0x1p53;

  private Json() {}

  static byte[] write(Object value) {
    var bytes = new ByteArrayOutputStream();
    try (JsonGenerator out = FACTORY.createGenerator(bytes)) {
      write(out, value);
    } catch (IOException e) {
      throw new IllegalArgumentException("the value cannot be written as JSON: " + e, e);
    }
    return bytes.toByteArray();
  }

  private static void write(JsonGenerator out, Object value) throws IOException {
    if (value == null) {
      out.writeNull();
    } else if (value instanceof CharSequence text) {
      out.writeString(text.toString());
    } else if (value instanceof Boolean flag) {
      out.writeBoolean(flag);
    } else if (value instanceof Number number && Double.isFinite(number.doubleValue())) {
      out.writeNumber(exactText(number));
    } else if (value instanceof Map<?, ?> map) {
      out.writeStartObject();
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        out.writeFieldName(String.valueOf(entry.getKey()));
        write(out, entry.getValue());
      }
      out.writeEndObject();
    } else if (value instanceof Collection<?> list) {
      out.writeStartArray();
      for (Object element : list) {
        write(out, element);
      }
      out.writeEndArray();
    } else {
      throw new IllegalArgumentException(
          "this "
              + value.getClass().getName()
              + " cannot be written as JSON; use a map, list, string, finite number or boolean, or pass a Codec");
    }
  }

  /** Every client reads a number with a fraction or an exponent as a double. */
  private static String exactText(Number number) {
    if (number instanceof BigDecimal decimal && decimal.scale() != 0) {
      double rounded = decimal.doubleValue();
      if (Math.abs(rounded) >= LARGE
          && isWhole(decimal)
          && decimal.compareTo(new BigDecimal(rounded)) != 0) {
        return decimal.toBigInteger().toString();
      }
      if (decimal.compareTo(roundedLike(decimal)) != 0) {
        throw new IllegalArgumentException(
            "a BigDecimal has more digits than a worker's double can hold; push it as a string");
      }
    }
    return number.toString();
  }

  /** {@code Double.toString} would not do, because it prints surplus digits before Java 19. */
  private static BigDecimal roundedLike(BigDecimal decimal) {
    var digits = new MathContext(decimal.stripTrailingZeros().precision());
    return new BigDecimal(decimal.doubleValue(), digits);
  }

  static Object read(byte[] json) throws IOException {
    try (JsonParser in = FACTORY.createParser(json)) {
      Object value = read(in, in.nextToken());
      if (in.nextToken() != null) {
        throw new IOException("there is more text after the JSON value");
      }
      return value;
    }
  }

  private static Object read(JsonParser in, JsonToken token) throws IOException {
    if (token == JsonToken.START_OBJECT) {
      Map<String, Object> map = new LinkedHashMap<>();
      for (String name = in.nextFieldName(); name != null; name = in.nextFieldName()) {
        map.put(name, read(in, in.nextToken()));
      }
      return map;
    }
    if (token == JsonToken.START_ARRAY) {
      List<Object> list = new ArrayList<>();
      for (JsonToken next = in.nextToken(); next != JsonToken.END_ARRAY; next = in.nextToken()) {
        list.add(read(in, next));
      }
      return list;
    }
    if (token == null) {
      throw new EOFException("the JSON value is missing");
    }
    return switch (token) {
      case VALUE_STRING -> in.getText();
      case VALUE_NUMBER_INT -> widened(in.getNumberValue());
      case VALUE_NUMBER_FLOAT -> checkedDouble(in);
      case VALUE_TRUE, VALUE_FALSE -> in.getBooleanValue();
      default -> null;
    };
  }

  private static double checkedDouble(JsonParser in) throws IOException {
    double number = in.getDoubleValue();
    // Jackson limits a number to 1,000 digits, and a finite double then limits its exponent.
    if (Math.abs(number) < LARGE
        || (Double.isFinite(number) && fitsDouble(new BigDecimal(in.getText()), number))) {
      return number;
    }
    String text = in.getText();
    throw new IOException(
        "the number "
            + (text.length() > 40 ? text.substring(0, 40) + "..." : text)
            + " does not fit a 64-bit float; push it as a plain integer or a string, or give the queue a codec");
  }

  /** Every printed form of a double differs from it by less than one unit of its last digit. */
  private static boolean fitsDouble(BigDecimal written, double number) {
    BigDecimal error = written.subtract(new BigDecimal(number)).abs();
    return error.compareTo(written.ulp()) < 0 || !isWhole(written);
  }

  private static boolean isWhole(BigDecimal decimal) {
    return decimal.setScale(0, RoundingMode.DOWN).compareTo(decimal) == 0;
  }

  /** A cast to {@code Long} must not depend on how large a revision happens to be. */
  private static Number widened(Number integer) {
    return integer instanceof BigInteger ? integer : Long.valueOf(integer.longValue());
  }
}
