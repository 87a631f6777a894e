package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The default codec never rounds a whole number, and accepts every printed double. */
class NumbersTest {
  private static final Codec<Object> JSON = Codec.json();

  @Test
  void matchesThePublishedVectors() throws Exception {
    byte[] file = Files.readAllBytes(Path.of("../../conformance/numbers.json"));
    var vectors = (List<?>) JSON.decode(file);
    assertThat(vectors).isNotEmpty();
    for (Object vector : vectors) {
      var fields = (Map<?, ?>) vector;
      String json = "[" + fields.get("json") + "]";
      if (fields.get("double") instanceof String expected) {
        assertThat(JSON.decode(json.getBytes(UTF_8))).isEqualTo(List.of(Double.valueOf(expected)));
      } else {
        assertThatThrownBy(() -> JSON.decode(json.getBytes(UTF_8)), json)
            .hasMessageContaining("does not fit");
      }
    }
  }

  @Test
  void rejectsANumericKeyThatEqualsAnotherKeyAsText() throws Exception {
    assertThat(JSON.decode(JSON.encode(Map.of(1, "a")))).isEqualTo(Map.of("1", "a"));
    assertThatThrownBy(() -> JSON.encode(Map.of(1, "a", "1", "b")))
        .hasMessageContaining("Duplicate field '1'");
  }

  @Test
  void deliversEveryLargeDouble() throws Exception {
    var random = new Random(1);
    for (int exponent = 53; exponent <= Double.MAX_EXPONENT; exponent++) {
      for (int i = 0; i < 20; i++) {
        double number = Math.scalb(i == 0 ? 1 : 1 + random.nextDouble(), exponent);
        assertThat(JSON.decode(JSON.encode(number))).isEqualTo(number);
      }
    }
  }

  @Test
  void storesAWholeBigDecimalAsAnIntegerIfADoubleWouldRoundIt() throws Exception {
    for (String id : List.of("1790123456789012500.0", "1.7901234567890125E+18")) {
      assertThat(JSON.decode(JSON.encode(new BigDecimal(id)))).isEqualTo(1790123456789012500L);
    }
    assertThat(JSON.decode(JSON.encode(new BigDecimal("1E+21")))).isEqualTo(1e21);
  }
}
