package holdfast.spring;

import holdfast.client.Holdfast;
import holdfast.client.HoldfastBuilder;
import holdfast.testing.Response;
import holdfast.testing.TestCluster;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** What the tests of this module share. */
final class Fixtures {
  static final Duration HOUR = Duration.ofHours(1);

  static {
    // Applications start concurrently, and each would reset the JVM's logging.
    System.setProperty(LoggingSystem.SYSTEM_PROPERTY, LoggingSystem.NONE);
  }

  private Fixtures() {}

  static ConditionFactory eventually() {
    return Awaitility.await()
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(50))
        .atMost(Duration.ofSeconds(60));
  }

  static String uniqueName() {
    return UUID.randomUUID().toString();
  }

  static String endpoint() {
    return TestCluster.shared().endpoints().get(0);
  }

  static HoldfastBuilder clientOf(String endpoint) {
    return Holdfast.builder(Map.of()).endpoints(endpoint);
  }

  static Response inspect(String lock) {
    return TestCluster.shared().post("lock.inspect", "{\"name\":\"" + lock + "\"}").orThrow();
  }

  static boolean isHeld(String lock) {
    return inspect(lock).number("holderCount") > 0;
  }

  static LockConfiguration configuration(String name, Duration atMost, Duration atLeast) {
    return new LockConfiguration(Instant.now(), name, atMost, atLeast);
  }

  /** Starts an application with these variables, and with properties of the lowest precedence. */
  static ConfigurableApplicationContext start(
      Class<?> application, Map<String, String> variables, String... properties) {
    return application(application, variables).properties(properties).run();
  }

  static SpringApplicationBuilder application(Class<?> application, Map<String, String> variables) {
    var environment = new StandardEnvironment();
    String source = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
    environment
        .getPropertySources()
        .replace(source, new SystemEnvironmentPropertySource(source, new HashMap<>(variables)));
    return new SpringApplicationBuilder(application)
        .environment(environment)
        .web(WebApplicationType.NONE)
        .bannerMode(Banner.Mode.OFF)
        .logStartupInfo(false)
        .registerShutdownHook(false);
  }
}
