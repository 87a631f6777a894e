package holdfast.spring;

import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.start;
import static holdfast.spring.Fixtures.uniqueName;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** The property holdfast.workers.affect-health, with Spring Boot 3. */
class WorkerHealthTest {
  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class Application {}

  private static final Map<String, String> DETAILS_ONLY =
      Map.of("HOLDFAST_WORKERS_AFFECT_HEALTH", "false");

  private static ConfigurableApplicationContext startAt(String url, Map<String, String> variables) {
    return start(
        Application.class,
        variables,
        "holdfast.endpoints=" + url,
        "management.health.holdfast.enabled=true");
  }

  private static Status statusWith(ApplicationContext context, String... details) {
    Health health =
        eventually()
            .until(
                context.getBean(HealthIndicator.class)::health,
                seen -> List.of(details).stream().allMatch(seen.getDetails().toString()::contains));
    return health.getStatus();
  }

  private static Status statusAfterInvalidItems(Map<String, String> variables) {
    try (var context = startAt(endpoint(), variables)) {
      var queue = context.getBean(Holdfast.class).queue(uniqueName());
      List.of("a", "b", "c").forEach(queue::push);
      queue
          .worker(
              item -> {
                throw new IllegalArgumentException("invalid order");
              })
          .start();
      return statusWith(context, "cluster=available", "state=failing", "invalid order");
    }
  }

  @Test
  void isDownWithAFailingWorkerByDefault() {
    assertThat(statusAfterInvalidItems(Map.of())).isEqualTo(Status.DOWN);
  }

  @Test
  void showsAFailingWorkerOnlyInTheDetails() {
    assertThat(statusAfterInvalidItems(DETAILS_ONLY)).isEqualTo(Status.UP);
  }

  /** One invalid record can stop the leader's worker on every instance in turn. */
  @Test
  void showsAStoppedWorkerOnlyInTheDetails() {
    try (var context = startAt(endpoint(), DETAILS_ONLY)) {
      context
          .getBean(Holdfast.class)
          .election(uniqueName())
          .worker(
              "me",
              term -> {
                throw new IllegalArgumentException("invalid record");
              })
          .start();
      assertThat(statusWith(context, "cluster=available", "state=stopped", "invalid record"))
          .isEqualTo(Status.UP);
    }
  }

  @Test
  void stillReportsTheCluster() {
    try (var proxy = TcpProxy.to(TestCluster.shared().nodes().get(0));
        var context = startAt(proxy.endpoint(), DETAILS_ONLY)) {
      proxy.reject("auth.status", "NOT_AUTHENTICATED");
      assertThat(statusWith(context, "cluster=access denied")).isEqualTo(Status.DOWN);
    }
  }
}
