package holdfast.testing;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A node's HTTP response. Fields are addressed by paths such as {@code "holders.0.token"}. */
public record Response(int status, String body) {
  private static final JsonFactory JSON = new JsonFactory();

  /** Returns this response, or throws if it reports an error. */
  public Response orThrow() {
    if (status != 200) throw new IllegalStateException("the request failed: " + this);
    return this;
  }

  /** Returns a map, list, string, long, double or boolean, or null if the field is absent. */
  public Object get(String path) {
    Object value =
        Unchecked.get(
            () -> {
              try (JsonParser parser = JSON.createParser(body)) {
                parser.nextToken();
                return read(parser);
              }
            });
    for (String step : path.split("\\.", -1)) {
      if (value instanceof Map<?, ?> map) {
        value = map.get(step);
      } else if (value instanceof List<?> list && Integer.parseInt(step) < list.size()) {
        value = list.get(Integer.parseInt(step));
      } else {
        return null;
      }
    }
    return value;
  }

  public String text(String path) {
    return require(path, String.class);
  }

  public long number(String path) {
    return require(path, Long.class);
  }

  public List<?> list(String path) {
    return require(path, List.class);
  }

  private <T> T require(String path, Class<T> type) {
    Object value = get(path);
    if (!type.isInstance(value)) {
      throw new IllegalStateException(path + " is not a " + type.getSimpleName() + " in " + this);
    }
    return type.cast(value);
  }

  private static Object read(JsonParser parser) throws IOException {
    return switch (parser.currentToken()) {
      case START_OBJECT -> {
        Map<String, Object> fields = new LinkedHashMap<>();
        for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
          parser.nextToken();
          fields.put(name, read(parser));
        }
        yield fields;
      }
      case START_ARRAY -> {
        List<Object> items = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) items.add(read(parser));
        yield items;
      }
      case VALUE_NUMBER_INT -> parser.getLongValue();
      case VALUE_NUMBER_FLOAT -> parser.getDoubleValue();
      case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
      case VALUE_NULL -> null;
      default -> parser.getText();
    };
  }
}
