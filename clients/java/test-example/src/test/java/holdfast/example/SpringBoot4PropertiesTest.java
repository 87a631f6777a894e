package holdfast.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.core.env.StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;

import holdfast.client.Holdfast;
import holdfast.client.Worker;
import holdfast.junit.HoldfastTest;
import holdfast.spring.HoldfastAutoConfiguration;
import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** The module adjusts Spring's binding of properties, which differs between versions. */
@HoldfastTest
class SpringBoot4PropertiesTest {
  private static final Map<String, Object> UNRELATED =
      Map.of(
          "HOLDFAST", "1",
          "HOLDFAST_WORKERS", "4",
          "HOLDFAST_LABELS", "all",
          "HOLDFAST_KEY_BYTES", "32",
          "HOLDFAST_TIMEOUT_SECONDS", "5");

  private static AnnotationConfigApplicationContext start(
      Holdfast client, Map<String, Object> variables) {
    var context = new AnnotationConfigApplicationContext();
    var source =
        new SystemEnvironmentPropertySource(SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME, variables);
    context.getEnvironment().getPropertySources().replace(source.getName(), source);
    context.getBeanFactory().registerSingleton("client", client);
    context.register(HoldfastAutoConfiguration.class);
    context.refresh();
    return context;
  }

  @Test
  void startsWithUnrelatedVariables(Holdfast client) {
    try (var context = start(client, UNRELATED)) {
      assertThat(context.isRunning()).isTrue();
    }
  }

  @Test
  void showsAWorkerOnlyInTheHealthDetails(Holdfast client) {
    Map<String, Object> variables =
        Map.of(
            "HOLDFAST_WORKERS_AFFECT_HEALTH",
            "false",
            "MANAGEMENT_HEALTH_HOLDFAST_ENABLED",
            "true");
    try (var context = start(client, variables)) {
      Worker leader =
          client
              .election("relay")
              .worker(
                  "me",
                  term -> {
                    throw new IllegalArgumentException("invalid record");
                  })
              .start();
      assertThatThrownBy(leader::await).hasRootCauseMessage("invalid record");
      // A slow machine can exceed the check's timeout.
      Health health =
          Awaitility.await()
              .dontCatchUncaughtExceptions()
              .atMost(Duration.ofMinutes(1))
              .until(
                  context.getBean(HealthIndicator.class)::health,
                  seen -> seen.getDetails().containsValue("available"));
      assertThat(health.getStatus()).isEqualTo(Status.UP);
      assertThat(health.getDetails().toString()).contains("state=stopped");
    }
  }
}
