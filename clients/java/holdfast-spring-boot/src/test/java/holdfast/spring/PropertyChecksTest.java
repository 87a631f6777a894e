package holdfast.spring;

import static holdfast.spring.Fixtures.start;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.core.io.ClassPathResource;

class PropertyChecksTest {
  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class Application {}

  private static List<String> warnings(Map<String, String> variables, String... properties) {
    try (var logs = new CapturedLog();
        var context = start(Application.class, variables, properties)) {
      List<String> warnings =
          new PropertyChecks(context.getEnvironment())
              .problems().stream().map(PropertyChecks.Problem::message).toList();
      assertThat(logs.containing("")).containsAll(warnings);
      return warnings;
    }
  }

  private static List<String> errors(Map<String, String> variables, String... properties) {
    return assertThrows(
            IllegalStateException.class,
            () -> start(Application.class, variables, properties).close())
        .getMessage()
        .lines()
        .toList();
  }

  @Test
  void failsForAKnownMisspellingAndNamesTheRightPropertyButNotTheValue() {
    assertThat(
            errors(
                Map.of(),
                "holdfast.token=secret",
                "holdfast.caFile=secret",
                "holdfast.namespace=secret",
                "holdfast.ssl.bundle=secret",
                "holdfast.worker.enabled=false"))
        .containsExactlyInAnyOrder(
            "Holdfast has no property holdfast.token; use holdfast.auth-token",
            "Holdfast has no property holdfast.cafile; use holdfast.cacert",
            "Holdfast has no property holdfast.namespace; add the path /ns/NAME to each URL in"
                + " holdfast.endpoints",
            "Holdfast has no property holdfast.ssl.bundle; use holdfast.ssl-bundle",
            "Holdfast has no property holdfast.worker.enabled; use holdfast.workers.enabled");
  }

  @Test
  void failsForAMisspeltVariableThatShouldDisableTheWorkers() {
    assertThat(errors(Map.of("HOLDFAST_WORKER_ENABLED", "false")))
        .containsExactly(
            "Holdfast has no variable HOLDFAST_WORKER_ENABLED; use HOLDFAST_WORKERS_ENABLED");
  }

  @Test
  void onlyWarnsAboutNamesThatMayBelongToAnotherProgram() {
    assertThat(warnings(Map.of("HOLDFAST_ENDPOINT", "secret"), "holdfast.queue-name=secret"))
        .containsExactlyInAnyOrder(
            "Holdfast ignores the variable HOLDFAST_ENDPOINT; use HOLDFAST_ENDPOINTS",
            "Holdfast ignores the unknown property holdfast.queue-name; use one of "
                + String.join(", ", PropertyChecks.KNOWN));
  }

  @Test
  void failsForDurationsWithoutAUnit() {
    assertThat(
            errors(Map.of("HOLDFAST_DRAIN_TIME", "25"), "holdfast.timeout=30", "holdfast.margin=0"))
        .containsExactly(
            "holdfast.timeout=30 has no unit; write 30s for seconds, or 30ms",
            "holdfast.drain-time=25 has no unit; write 25s for seconds, or 25ms");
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
        .containsExactlyInAnyOrderElementsOf(PropertyChecks.KNOWN);
  }
}
