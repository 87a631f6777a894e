package holdfast.spring;

import static holdfast.spring.Fixtures.start;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.core.io.ClassPathResource;

class PropertyWarningsTest {
  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class Application {}

  private static Set<String> warnings(Map<String, String> variables, String... properties) {
    try (var logs = new CapturedLog();
        var context = start(Application.class, variables, properties)) {
      Set<String> warnings = new PropertyWarnings(context.getEnvironment()).warnings();
      assertThat(logs.containing("")).containsAll(warnings);
      return warnings;
    }
  }

  @Test
  void namesTheRightPropertyButNotTheValue() {
    assertThat(
            warnings(
                Map.of("HOLDFAST_ENDPOINT", "secret"),
                "holdfast.token=secret",
                "holdfast.caFile=secret",
                "holdfast.ssl.bundle=secret",
                "holdfast.pasword=secret"))
        .containsExactlyInAnyOrder(
            "Holdfast ignores the variable HOLDFAST_ENDPOINT; use HOLDFAST_ENDPOINTS",
            "Holdfast ignores the unknown property holdfast.token; use holdfast.auth-token",
            "Holdfast ignores the unknown property holdfast.cafile; use holdfast.cacert",
            "Holdfast ignores the unknown property holdfast.ssl.bundle; use holdfast.ssl-bundle",
            "Holdfast ignores the unknown property holdfast.pasword; use one of "
                + String.join(", ", PropertyWarnings.KNOWN));
  }

  @Test
  void warnsAboutDurationsWithoutAUnit() {
    assertThat(
            warnings(
                Map.of("HOLDFAST_DRAIN_TIME", "25"), "holdfast.timeout=30", "holdfast.margin=0"))
        .containsExactly(
            "holdfast.timeout=30 has no unit, so it means 30 milliseconds; write 30s for seconds, or 30ms",
            "holdfast.drain-time=25 has no unit, so it means 25 milliseconds; write 25s for seconds, or 25ms");
  }

  @Test
  void acceptsEverySpellingAndTheVariablesOfOtherPrograms() {
    var variables =
        Map.of(
            "HOLDFAST_DISCOVER", "false",
            "HOLDFAST_FENCING_TOKEN", "7",
            "HOLDFAST_KEY_FILE", "/the/key/of/a/node",
            "HOLDFAST_PORT_2379_TCP_PORT", "1",
            "HOLDFAST_TOKEN", "secret",
            "HOLDFAST_URL", "http://127.0.0.1:1",
            "HOLDFAST_WORKERS_ENABLED", "false");
    assertThat(
            warnings(
                variables,
                "holdfast.auth-token=${HOLDFAST_TOKEN}",
                "holdfast.endpoints[0]=${HOLDFAST_URL}",
                "holdfast.drainTime=PT25S",
                "holdfast.preferred_endpoints=${HOLDFAST_URL}",
                "holdfast.labels.zone=a",
                "holdfast.workers.enabled=true"))
        .isEmpty();
  }

  @Test
  void knowsEveryProperty() throws IOException {
    String metadata =
        new ClassPathResource("META-INF/spring-configuration-metadata.json")
            .getContentAsString(UTF_8);
    assertThat(
            Pattern.compile("\"name\": \"holdfast\\.(.+)\"")
                .matcher(metadata)
                .results()
                .map(match -> match.group(1))
                .filter(name -> !name.equals("workers")))
        .containsExactlyInAnyOrderElementsOf(PropertyWarnings.KNOWN);
  }
}
