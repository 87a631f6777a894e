package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The parameters of a request, or the fields of a response. Instances are never modified. */
record Fields(Map<String, Object> map) {
  static final Fields NONE = new Fields(Map.of());

  static Fields of(String name, Object value) {
    return NONE.with(name, Objects.requireNonNull(value, name));
  }

  /** Returns no fields unless {@code json} is an object. */
  @SuppressWarnings("unchecked") // The names in a JSON object are strings.
  static Fields from(Object json) {
    return json instanceof Map<?, ?> map ? new Fields((Map<String, Object>) map) : NONE;
  }

  /** Omits the field if the value is null. */
  Fields with(String name, Object value) {
    Map<String, Object> copy = new LinkedHashMap<>(map);
    if (value == null) {
      copy.remove(name);
    } else {
      copy.put(name, value);
    }
    return new Fields(copy);
  }

  /** Adds the fields of an option. Replacing a field could silently drop a condition. */
  Fields plus(Fields option) {
    Map<String, Object> copy = new LinkedHashMap<>(map);
    option.map.forEach(
        (name, value) -> {
          if (copy.put(name, value) != null) {
            throw new IllegalArgumentException("two options set " + name + "; pass only one");
          }
        });
    return new Fields(copy);
  }

  Fields withBytes(String name, byte[] bytes) {
    try {
      String text = UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
      // Escapes can make text longer than Base64, which a large value has no room for.
      if (Json.write(text).length <= bytes.length * 4L / 3 + 2) {
        return with(name, text);
      }
    } catch (CharacterCodingException e) {
      // The bytes are not text.
    }
    return with(name + "Base64", Base64.getEncoder().encodeToString(bytes));
  }

  boolean has(String name) {
    return map.containsKey(name);
  }

  /** Returns an empty string if the field is absent. */
  String text(String name) {
    return map.get(name) instanceof String text ? text : "";
  }

  /** Returns 0 if the field is absent. */
  long number(String name) {
    return map.get(name) instanceof Number number ? number.longValue() : 0;
  }

  Optional<String> optionalText(String name) {
    return Optional.of(text(name)).filter(text -> !text.isEmpty());
  }

  /** Reads milliseconds. Returns zero if the field is absent. */
  Duration duration(String name) {
    return Duration.ofMillis(number(name));
  }

  Optional<Fields> optionalObject(String name) {
    return Optional.ofNullable(map.get(name)).map(Fields::from);
  }

  Map<String, String> texts(String name) {
    Map<String, String> texts = new LinkedHashMap<>();
    object(name).map.forEach((key, text) -> texts.put(key, String.valueOf(text)));
    return Collections.unmodifiableMap(texts);
  }

  boolean flag(String name) {
    return map.get(name) instanceof Boolean flag && flag;
  }

  byte[] bytes(String name) {
    return has(name)
        ? text(name).getBytes(UTF_8)
        : Base64.getDecoder().decode(text(name + "Base64"));
  }

  Fields object(String name) {
    return from(map.get(name));
  }

  List<Fields> objects(String name) {
    return map.get(name) instanceof List<?> list
        ? list.stream().map(Fields::from).toList()
        : List.of();
  }
}
