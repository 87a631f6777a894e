package holdfast.spring;

import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.start;
import static holdfast.spring.Fixtures.uniqueName;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.DeclaredWorker;
import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.Worker;
import holdfast.client.WorkerBuilder;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;

/** The health indicator and the observations, with Spring Boot 3. */
class ActuatorTest {
  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class Application {}

  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class WithOwnIndicator {
    @Bean
    HealthIndicator holdfastHealthIndicator() {
      return () -> Health.unknown().build();
    }
  }

  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class WithWorker {
    @Bean
    DeclaredWorker worker(Holdfast client) {
      return client.queue(uniqueName()).worker(item -> {}).declare();
    }
  }

  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class WithBuilder {
    @Bean
    WorkerBuilder builder(Holdfast client) {
      return client.queue(uniqueName()).worker(item -> {});
    }
  }

  static class Recorder implements ObservationHandler<Observation.Context> {
    final List<String> stopped = new CopyOnWriteArrayList<>();

    @Override
    public boolean supportsContext(Observation.Context context) {
      return true;
    }

    @Override
    public void onStop(Observation.Context context) {
      stopped.add(context.getName() + context.getLowCardinalityKeyValues() + context.getError());
    }
  }

  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class WithRegistry {
    /** A registry depends on the client if one of the application's gauges does. */
    @Bean
    ObservationRegistry registry(Holdfast unused) {
      return ObservationRegistry.create();
    }
  }

  private static final String ENABLED = "management.health.holdfast.enabled=true";

  private final String name = uniqueName();

  private static Health health(ApplicationContext context) {
    return context.getBean("holdfastHealthIndicator", HealthIndicator.class).health();
  }

  /** A slow machine can exceed the check's timeout. */
  private static Health awaitCluster(ApplicationContext context, String state) {
    return eventually()
        .until(() -> health(context), health -> state.equals(health.getDetails().get("cluster")));
  }

  @Test
  void reportsTheCluster() {
    try (var proxy = TcpProxy.to(TestCluster.shared().nodes().get(0));
        var context =
            start(
                Application.class,
                Map.of(),
                "holdfast.endpoints=" + proxy.endpoint(),
                "holdfast.timeout=1h",
                ENABLED)) {
      assertThat(awaitCluster(context, "available").getStatus()).isEqualTo(Status.UP);
      proxy.reject("auth.status", "NOT_AUTHENTICATED");
      assertThat(awaitCluster(context, "access denied").getStatus()).isEqualTo(Status.DOWN);
      proxy.allow("auth.status");
      proxy.blackHole();
      Health silent = health(context);
      assertThat(silent.getStatus()).isEqualTo(Status.DOWN);
      assertThat(silent.getDetails()).containsEntry("cluster", "unavailable").containsKey("error");
      proxy.heal();
      awaitCluster(context, "available");
    }
  }

  @Test
  void reportsAWorkerThatHasStopped() {
    try (var context =
        start(Application.class, Map.of(), "holdfast.endpoints=" + endpoint(), ENABLED)) {
      Worker leader =
          context
              .getBean(Holdfast.class)
              .election(name)
              .worker(
                  "me",
                  term -> {
                    throw new SQLException("no database");
                  })
              .start();
      eventually().until(() -> !leader.isRunning());
      Health health = awaitCluster(context, "available");
      assertThat(health.getStatus()).isEqualTo(Status.DOWN);
      assertThat(health.getDetails().get("workers").toString())
          .contains("name=election " + name, "state=stopped", "no database");
    }
  }

  @Test
  void providesTheIndicatorByDefaultOnlyWithADeclaredWorker() {
    try (var context = start(Application.class, Map.of())) {
      assertThat(context.getBeanNamesForType(HealthIndicator.class)).isEmpty();
    }
    try (var context = start(WithWorker.class, Map.of(), "holdfast.endpoints=" + endpoint())) {
      assertThat(context.getBeanNamesForType(HealthIndicator.class)).hasSize(1);
    }
  }

  /** An application can have such a bean, and start it only under some condition. */
  @Test
  void neitherStartsNorReportsABuilderBean() {
    try (var context = start(WithBuilder.class, Map.of(), "holdfast.endpoints=" + endpoint())) {
      assertThat(context.getBean(Holdfast.class).workers()).isEmpty();
      assertThat(context.getBeanNamesForType(HealthIndicator.class)).isEmpty();
    }
  }

  @Test
  void providesNoIndicatorIfItIsDisabledOrReplaced() {
    for (String indicator : List.of("holdfast", "defaults")) {
      String disabled = "management.health." + indicator + ".enabled=false";
      try (var context =
          start(WithWorker.class, Map.of(), "holdfast.endpoints=" + endpoint(), disabled)) {
        assertThat(context.getBeanNamesForType(HealthIndicator.class)).isEmpty();
      }
    }
    try (var context = start(WithOwnIndicator.class, Map.of(), ENABLED)) {
      assertThat(health(context).getStatus()).isEqualTo(Status.UNKNOWN);
    }
  }

  @Test
  void observesHoldsItemsAndRuns() throws InterruptedException {
    try (var context =
        start(
            WithRegistry.class,
            Map.of(),
            "holdfast.endpoints=" + endpoint(),
            "spring.main.lazy-initialization=true")) {
      var recorder = new Recorder();
      ObservationRegistry registry = context.getBean(ObservationRegistry.class);
      registry.observationConfig().observationHandler(recorder);
      Holdfast client = context.getBean(Holdfast.class);

      client.lock(name).run(held -> assertThat(registry.getCurrentObservation()).isNotNull());
      try (Held held = client.lock(name).acquire()) {
        assertThat(registry.getCurrentObservation()).as(held.name()).isNull();
      }
      client.queue(name).push("a");
      client.queue(name).worker(item -> item.failPermanently("invalid")).start();
      client
          .job(name)
          .cron("0 0 1 1 *")
          .worker(
              run -> {
                throw new SQLException();
              })
          .start();
      client.call("job.run", Map.of("job", name));
      eventually().until(() -> recorder.stopped.size() >= 4);
      assertThat(recorder.stopped)
          .containsOnly(
              "holdfast.hold[keyValue(kind=lock),keyValue(outcome=success)]null",
              "holdfast.item[keyValue(outcome=failure),keyValue(queue=" + name + ")]null",
              "holdfast.run[keyValue(job.name="
                  + name
                  + "),keyValue(outcome=failure)]java.sql.SQLException");
    }
  }
}
