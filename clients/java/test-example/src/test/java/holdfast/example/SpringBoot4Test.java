package holdfast.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import holdfast.client.Holdfast;
import holdfast.spring.HoldfastLockRegistry;
import holdfast.testing.ChildProcess;
import holdfast.testing.TestCluster;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.integration.support.locks.LockRegistry;

/** The module is compiled for Spring Boot 3. These tests use it with Spring Boot 4. */
class SpringBoot4Test {
  private final TestCluster cluster = TestCluster.shared();
  private final ConditionFactory eventually = await().atMost(Duration.ofMinutes(2));

  record Service(LockRegistry<Lock> locks) {}

  @Test
  void runsTheExampleUntilSigterm() throws IOException {
    Path log = Files.createFile(cluster.directory().resolve("shop.log"));
    // The example does not depend on Spring Integration.
    String classPath =
        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator, -1))
            .filter(entry -> !entry.contains("spring-integration"))
            .collect(Collectors.joining(File.pathSeparator));
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    var command = List.of(java, "-XX:TieredStopAtLevel=1", "-cp", classPath, "example.Shop");
    try (var shop = ChildProcess.start(command, cluster.environment(), log)) {
      eventually.untilAsserted(
          () ->
              assertThat(Files.readString(log))
                  .contains("ordering with token", "leading with token", "reported for")
                  .containsSubsequence("shipped a teapot for ada", "shipped tea for ada"));
      assertThat(holders("shop/leader")).isOne();
      shop.signal("TERM");
      eventually.until(() -> !shop.isAlive());
    }
    assertThat(Files.readString(log)).contains("no longer leading").doesNotContain("ERROR");
    assertThat(holders("shop/leader")).isZero();
  }

  @Test
  void injectsTheRegistryAsAGenericLockRegistry() throws InterruptedException {
    try (var client = Holdfast.builder(Map.of()).endpoints(cluster.endpoints()).connect();
        var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(HoldfastLockRegistry.class, () -> new HoldfastLockRegistry(client));
      context.register(Service.class);
      context.refresh();
      LockRegistry<Lock> locks = context.getBean(Service.class).locks();
      long count = locks.executeLocked("a", () -> holders("a"));
      assertThat(count).isOne();
    }
  }

  private long holders(String lock) {
    return cluster.post("lock.inspect", "{\"name\":\"" + lock + "\"}").number("holderCount");
  }
}
