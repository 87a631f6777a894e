package holdfast.example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import holdfast.client.Codec;
import holdfast.client.Holdfast;
import holdfast.testing.ChildProcess;
import holdfast.testing.Ports;
import holdfast.testing.Programs;
import holdfast.testing.Response;
import holdfast.testing.TcpProxy;
import holdfast.testing.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Test;

/**
 * Runs the example as it is deployed. Inside a Spring Boot jar, class loading and logging differ
 * from those of a plain class path, and they differ again between JDKs.
 */
class PackagedExampleTest {
  private static final Path JAR = Path.of("../../../examples/spring/target/spring-example-1.jar");
  private static final List<String> BACKLOG =
      IntStream.range(0, 50).mapToObj(number -> "order " + number).toList();

  private final ConditionFactory eventually =
      await().pollInterval(Duration.ofMillis(200)).atMost(Duration.ofMinutes(2));

  /** {@code npm test -- java} runs Maven on JDK 17. */
  @Test
  void runsOnTheJdkOfTheBuild() throws IOException {
    run(Path.of(System.getProperty("java.home"), "bin", "java"), false);
  }

  @Test
  void runsOnJdk25WithVirtualThreads() throws IOException {
    run(Programs.java25(), true);
  }

  private void run(Path java, boolean hasVirtualThreads) throws IOException {
    assertThat(JAR).as("the example, which `mvn -Pexample verify` packages").exists();
    try (TestCluster cluster = TestCluster.start(1);
        TcpProxy proxy = TcpProxy.to(cluster.leader())) {
      pushBacklog(cluster);
      // A receipt needs an event listener, and a resource inside the jar.
      List<String> receipts =
          BACKLOG.stream().map(order -> "shipped " + order + ", with thanks").toList();
      Path log = Files.createFile(cluster.directory().resolve("shop.log"));
      int port = Ports.reserve();
      List<String> command =
          List.of(
              java.toString(),
              "-XX:TieredStopAtLevel=1",
              "-XX:+UseSerialGC",
              "-jar",
              JAR.toString(),
              "--server.port=" + port,
              "--spring.threads.virtual.enabled=" + hasVirtualThreads);
      try (var shop =
          ChildProcess.start(command, Map.of("HOLDFAST_ENDPOINTS", proxy.endpoint()), log)) {
        eventually
            .failFast(() -> assertThat(read(log)).doesNotContain("Exception"))
            .untilAsserted(
                () ->
                    assertThat(read(log))
                        .contains(receipts)
                        .contains("ordering with token", "leading with token", "reported for")
                        .containsSubsequence("shipped a teapot for ada", "shipped tea for ada"));
        eventually.untilAsserted(
            () -> assertThat(health(port).get("components.holdfast.status")).isEqualTo("UP"));
        assertThat(read(log)).doesNotContain(" WARN ", " ERROR ");

        // A rejected release makes the client log a warning during the shutdown.
        proxy.reject("lock.release", "PERMISSION_DENIED");
        shop.signal("TERM");
        eventually.until(() -> !shop.isAlive());
      }
      assertThat(read(log))
          .containsSubsequence("no longer leading", "shop/leader is left to expire")
          .doesNotContain(" ERROR ");
    }
  }

  private static void pushBacklog(TestCluster cluster) {
    try (var client = Holdfast.builder(Map.of()).endpoints(cluster.endpoints()).connect()) {
      BACKLOG.forEach(order -> client.queue("shop/orders", Codec.text()).push(order));
    }
  }

  private static String read(Path log) throws IOException {
    return new String(Files.readAllBytes(log), UTF_8);
  }

  private static Response health(int port) throws IOException {
    URI uri = URI.create("http://127.0.0.1:" + port + "/actuator/health");
    var http = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
    int status = http.getResponseCode();
    try (InputStream body = status < 400 ? http.getInputStream() : http.getErrorStream()) {
      return new Response(status, new String(body.readAllBytes(), UTF_8));
    } finally {
      http.disconnect();
    }
  }
}
