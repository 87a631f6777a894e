package holdfast.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.testing.Certificates;
import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Valid input is read exactly, and damaged input causes only the documented exception. */
class ParsingTest {
  private static final List<String> RESPONSES =
      List.of(
          "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n{\"a\":1}",
          "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\nCONTENT-LENGTH:7\n\n{\"a\":1}",
          "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n2;x=y\r\n{\"\r\n5\r\na\":1}\r\n0\r\nT: 1\r\n\r\n");

  private final Random random = new Random(78);

  private static InputStream stream(String text) {
    return new ByteArrayInputStream(text.getBytes(ISO_8859_1));
  }

  private String damaged(String text) {
    String alphabet = "\r\n\0 :;,-+=/@[]{}\"09afAZ\u00ff";
    var result = new StringBuilder(text);
    for (int edits = 1 + random.nextInt(3); edits > 0 && !result.isEmpty(); edits--) {
      int at = random.nextInt(result.length());
      char other = alphabet.charAt(random.nextInt(alphabet.length()));
      switch (random.nextInt(4)) {
        case 0 -> result.setCharAt(at, other);
        case 1 -> result.insert(at, String.valueOf(other).repeat(1 + random.nextInt(12)));
        case 2 -> result.delete(at, at + 1 + random.nextInt(8));
        default -> result.setCharAt(at, result.charAt(random.nextInt(result.length())));
      }
    }
    return result.toString();
  }

  /** Checks that some inputs are accepted and some rejected. */
  private static void fuzz(int rounds, Class<? extends Exception> expected, Callable<?> parse)
      throws Exception {
    int rejected = 0;
    for (int i = 0; i < rounds; i++) {
      try {
        parse.call();
      } catch (Exception e) {
        if (!expected.isInstance(e)) {
          throw e;
        }
        rejected++;
      }
    }
    assertThat(rejected).isStrictlyBetween(0, rounds);
  }

  @Test
  void consecutiveResponsesAreReadExactly() throws IOException {
    InputStream in = stream(String.join("", RESPONSES));
    for (String text : RESPONSES) {
      HttpResponse response = HttpResponse.read(in);
      assertThat(response.body()).as(text).asString(UTF_8).isEqualTo("{\"a\":1}");
      assertThat(response.keepsAlive()).isTrue();
    }
    assertThat(in).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}",
        "HTTP/1.1 200 OK\r\nConnection: Close\r\nContent-Length: 2\r\n\r\n{}",
        "HTTP/1.1 200 OK\r\n\r\n{}"
      })
  void aResponseCanCloseItsConnection(String text) throws IOException {
    HttpResponse response = HttpResponse.read(stream(text));
    assertThat(response.body()).asString(UTF_8).isEqualTo("{}");
    assertThat(response.keepsAlive()).isFalse();
  }

  @Test
  void aTruncatedResponseIsRejected() {
    for (String text : RESPONSES) {
      for (int length = 0; length < text.length(); length++) {
        InputStream in = stream(text.substring(0, length));
        assertThrows(IOException.class, () -> HttpResponse.read(in));
      }
    }
  }

  @Test
  void damagedResponses() throws Exception {
    fuzz(
        20_000,
        IOException.class,
        () ->
            Json.read(HttpResponse.read(stream(damaged(RESPONSES.get(random.nextInt(3))))).body()));
  }

  @Test
  void damagedEndpoints() throws Exception {
    fuzz(
        10_000,
        IllegalArgumentException.class,
        () -> {
          for (Endpoint endpoint :
              Endpoint.parseAll(damaged("https://db_1.example:2379/,[::1]:80"), false)) {
            assertThat(endpoint.host()).doesNotContainAnyWhitespaces();
            assertThat(Endpoint.parseAll(endpoint.toString(), true)).containsExactly(endpoint);
          }
          return null;
        });
  }

  @Test
  void damagedPemFiles(@TempDir Path directory) throws Exception {
    Identity identity = new Certificates(directory).issue("user", KeyFormat.SEC1_EC);
    String pem = Files.readString(identity.cert()) + Files.readString(identity.key());
    Path file = directory.resolve("damaged");
    fuzz(
        60,
        IllegalArgumentException.class,
        () -> {
          try {
            return new PemFiles(file, Files.writeString(file, damaged(pem)), null);
          } catch (IllegalArgumentException e) {
            assertThat(e).hasMessageContaining(file.toString());
            throw e;
          }
        });
  }
}
