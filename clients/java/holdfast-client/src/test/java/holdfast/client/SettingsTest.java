package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.testing.Certificates;
import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** These tests only read settings. None of them connects. */
class SettingsTest {
  @TempDir Path directory;

  private static HoldfastBuilder with(String... namesAndValues) {
    Map<String, String> variables = new HashMap<>(Map.of("HOSTNAME", "web1"));
    for (int i = 0; i < namesAndValues.length; i += 2) {
      variables.put("HOLDFAST_" + namesAndValues[i], namesAndValues[i + 1]);
    }
    return new HoldfastBuilder(variables);
  }

  private static String header(HoldfastBuilder builder) {
    return builder.settings().credentials().header();
  }

  private static void assertInvalid(HoldfastBuilder builder, String explanation) {
    assertThatIllegalArgumentException()
        .isThrownBy(builder::settings)
        .withMessageContaining(explanation);
  }

  @Test
  void emptyVariablesGiveTheDefaults() {
    Settings settings =
        with("ENDPOINTS", "", "CACERT", "", "AUTH_TOKEN_FILE", "", "USER", "").settings();
    assertThat(settings.endpoints()).extracting(Endpoint::port).containsExactly(2379, 22379, 32379);
    assertThat(List.of(settings.ttlMs(), settings.marginMs(), settings.marginFor(60_000)))
        .containsExactly(15_000L, 3000L, 12_000L);
    assertThat(settings.owner()).endsWith("@web1:" + ProcessHandle.current().pid());
    assertThat(settings.credentials().header()).isNull();
  }

  @Test
  void endpointsTolerateWhatCopyingAndEditorsAdd() {
    String list = "\uFEFFHTTP://A:1/, b\u200B:2 ,\u00A0wss://c_1,,[::1]:4,a:1,\r\n";
    assertThat(with("ENDPOINTS", list).settings().endpoints())
        .hasToString("[http://a:1, http://b:2, https://c_1:2379, http://[::1]:4]");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        " , ",
        "a:1 b:2",
        "a:65536",
        "ftp://a",
        "http://a/v1",
        "http://a?token=secret",
        "http://u:se/cret@a",
        "http://u:1/cret@a",
        "u:se@cret@a"
      })
  void anInvalidEndpointIsRejectedWithoutShowingAPassword(String list) {
    assertThatIllegalArgumentException()
        .isThrownBy(with("ENDPOINTS", list)::settings)
        .withMessageContaining("endpoints must")
        .withMessageNotContainingAny("u:se", "cret");
  }

  @Test
  void aNamespaceKeepsItsCase() {
    String path = "/ns/Ci/V1/a.b_c-" + "d".repeat(115);
    assertThat(with("ENDPOINTS", "HTTP://A:1" + path + ",[::1]" + path).settings().endpoints())
        .hasToString("[http://a:1" + path + ", http://[::1]:2379" + path + "]");
    assertInvalid(with("ENDPOINTS", "a:1" + path + "d"), "at most 127 characters");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a/holdfast | must select a namespace
          a// | must select a namespace
          a/ns/ | must not be empty
          a/NS/x | must select a namespace
          a/ns/x/ | must not be empty
          a/ns//x | must not be empty
          a/ns/./x | must not be "."
          a/ns/x/../y | must not be ".."
          a/ns/x/v1 | must not be "v1"
          a/ns/x%2Fy | may contain only
          a/ns/x y | may contain only
          a/ns/x?y | query or a fragment
          a:1#/ns/x | query or a fragment
          a/ns/x,b | same path
          a,b/ns/x | same path
          a/ns/x,a/ns/X | same path
          """)
  void anInvalidPathIsExplained(String list, String explanation) {
    assertInvalid(with("ENDPOINTS", list), explanation);
  }

  @Test
  void preferredEndpointsMayOmitThePathButNotChangeIt() {
    HoldfastBuilder builder = with("ENDPOINTS", "a:1/ns/X,b:2/ns/X,c:3/ns/X");
    assertThat(builder.preferredEndpoints(List.of("a:1", "b:2/ns/X")).settings().preferred())
        .hasToString("[http://a:1/ns/X, http://b:2/ns/X]");
    assertInvalid(builder.preferredEndpoints(List.of("a:1/ns/x")), "must be among");
    assertInvalid(with("ENDPOINTS", "a", "PREFERRED_ENDPOINTS", "a/ns/x"), "must be among");
  }

  @Test
  void thePreferredVariableAppliesOnlyToTheEndpointsVariable() {
    HoldfastBuilder builder = with("ENDPOINTS", "a:1,b:2", "PREFERRED_ENDPOINTS", "HTTP://B:2/");
    assertThat(builder.settings().preferred()).hasToString("[http://b:2]");
    assertThat(builder.endpoints("c:3").settings().preferred()).hasToString("[http://c:3]");
    assertInvalid(builder.preferredEndpoints(List.of("a:1")), "must be among");
  }

  @Test
  void credentialsHaveAnOrderOfPrecedence() throws IOException {
    String file = Files.writeString(directory.resolve("token"), "filed").toString();
    String empty = Files.writeString(directory.resolve("empty"), "\n").toString();
    assertThat(header(with("AUTH_TOKEN", "a").token("b"))).isEqualTo("Bearer b");
    assertThat(header(with("AUTH_TOKEN", "a", "AUTH_TOKEN_FILE", file))).isEqualTo("Bearer a");
    assertThat(header(with("AUTH_TOKEN_FILE", file, "USER", "u", "PASSWORD", "p")))
        .isEqualTo("Bearer filed");
    assertThat(header(with("AUTH_TOKEN_FILE", empty, "USER", "u", "PASSWORD", "p"))).isNull();
    assertThrows(IllegalStateException.class, () -> with().token("a").login("u", "p"));
  }

  @Test
  void variablesMayEndWithALineEnd() throws IOException {
    Path file = Files.writeString(directory.resolve("token"), "filed");
    assertThat(header(with("AUTH_TOKEN", "\uFEFFa\u200B\r"))).isEqualTo("Bearer a");
    assertThat(header(with("AUTH_TOKEN_FILE", file + "\r"))).isEqualTo("Bearer filed");
    assertThat(header(with("USER", "u\r", "PASSWORD", "p \r\n"))).isEqualTo("Basic dTpwIA==");
  }

  @Test
  void aTokenFileMayComeFromWindows() throws IOException {
    Path file = Files.writeString(directory.resolve("token"), "\uFEFFabc\r\n");
    assertThat(header(with().tokenFile(file))).isEqualTo("Bearer abc");
  }

  @ParameterizedTest
  @CsvSource({"abc,UTF-16", "abc,UTF-16LE", "caf\u00e9,ISO-8859-1"})
  void filesInOtherEncodingsAreRejected(String text, String encoding) throws IOException {
    Path file = Files.writeString(directory.resolve("other"), text, Charset.forName(encoding));
    assertInvalid(with().tokenFile(file), "save it as UTF-8");
    assertInvalid(with("ENDPOINTS", "a").caFile(file), "convert it to PEM");
  }

  @Test
  void aTokenFileThatIsBeingReplacedKeepsThePreviousToken() throws IOException {
    Path file = Files.writeString(directory.resolve("token"), "old");
    Credentials credentials = Credentials.file(file);
    Files.writeString(file, "");
    credentials.refresh();
    Files.delete(file);
    credentials.refresh();
    assertThat(credentials.header()).isEqualTo("Bearer old");
  }

  @Test
  void invalidSettingsAreExplained() throws IOException {
    Path text = Files.writeString(directory.resolve("text"), "abc");
    assertInvalid(with("AUTH_TOKEN", "a\r\nX-Header: b"), "several lines");
    assertInvalid(with().tokenFile(directory.resolve("missing")), "cannot read the token file");
    Path huge = Files.writeString(directory.resolve("huge"), "x".repeat(16_385));
    assertInvalid(with().tokenFile(huge), "larger than 16 KiB");
    assertInvalid(with("USER", "u"), "password");
    assertInvalid(with("ENDPOINTS", "a").caFile(text), "contains no certificate");
    assertInvalid(with().ttl(ofSeconds(10)).margin(ofSeconds(6)), "half of the TTL");
    assertInvalid(with().timeout(Duration.ZERO), "timeout");
    assertThrows(IllegalArgumentException.class, () -> with().ttl(ofMillis(999)));
  }

  @Test
  void anUnusableKeyIsExplained() throws IOException {
    var authority = new Certificates(directory);
    Identity one = authority.issue("one", KeyFormat.PKCS8_EC);
    Identity other = authority.issue("other", KeyFormat.PKCS8_EC);
    String key = Files.readString(one.key());
    Path encrypted =
        Files.writeString(directory.resolve("key"), key.replace("PRIVATE", "ENCRYPTED PRIVATE"));
    assertInvalid(with("ENDPOINTS", "a").certificate(one.cert(), encrypted), "decrypt it");
    assertInvalid(with("ENDPOINTS", "a").certificate(one.cert(), one.cert()), "no private key");
    assertInvalid(with("ENDPOINTS", "a").certificate(one.cert(), other.key()), "does not match");
  }
}
