package holdfast.spring;

import static holdfast.spring.Fixtures.HOUR;
import static holdfast.spring.Fixtures.configuration;
import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.inspect;
import static holdfast.spring.Fixtures.start;
import static holdfast.spring.Fixtures.uniqueName;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Held;
import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import holdfast.testing.Ports;
import holdfast.testing.Response;
import holdfast.testing.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.core.io.ClassPathResource;

class HoldfastAutoConfigurationTest {
  @ImportAutoConfiguration({HoldfastAutoConfiguration.class, SslAutoConfiguration.class})
  static class Application {}

  private static TestCluster secure;
  private static Identity app;
  private static String token;

  @BeforeAll
  static void startNode() {
    secure = TestCluster.startMutualTls(1);
    app = secure.certificates().issue("app", KeyFormat.PKCS8_EC);
    post("role.add", "{'role':'team'}");
    post("role.grant", "{'role':'team','verbs':['read','write'],'prefix':'team/'}");
    post("role.grant", "{'role':'team','verbs':['read','lock'],'prefix':'locks/'}");
    post("user.add", "{'user':'app'}");
    post("user.grant", "{'user':'app','role':'team'}");
    post("user.add", "{'user':'robot'}");
    token = post("token.create", "{'user':'robot'}").text("token");
  }

  @AfterAll
  static void stopNode() {
    secure.close();
  }

  private static Response post(String operation, String json) {
    return secure.post(operation, json.replace('\'', '"')).orThrow();
  }

  private static String deadEndpoint() {
    return "http://127.0.0.1:" + Ports.reserve();
  }

  private static Object userOf(Map<String, String> variables, String... properties) {
    try (var context = start(Application.class, variables, properties)) {
      return context.getBean(Holdfast.class).call("auth.whoami", Map.of()).get("user");
    }
  }

  @Test
  void appliesThePropertiesAndIgnoresTheVariablesOfKubernetes() throws InterruptedException {
    var variables =
        Map.of(
            "HOLDFAST_PORT", "tcp://127.0.0.1:1",
            "HOLDFAST_PORT_2379_TCP_PORT", "1",
            "HOLDFAST_SERVICE_HOST", "127.0.0.1",
            "HOLDFAST_KEY_FILE", "/the/key/of/a/node",
            "HOLDFAST_USER", "");
    try (var context =
            start(
                Application.class,
                variables,
                "holdfast.endpoints[0]=" + deadEndpoint(),
                "holdfast.endpoints[1]=" + endpoint(),
                "holdfast.ttl=100s",
                "holdfast.margin=50s",
                "holdfast.owner=billing",
                "holdfast.labels.zone=a");
        Held held = context.getBean(Holdfast.class).lock(uniqueName()).acquire()) {
      assertThat(held.remaining()).isLessThan(Duration.ofSeconds(50));
      Response lock = inspect(held.name());
      assertThat(lock.number("holders.0.ttlMs")).isEqualTo(100_000);
      assertThat(lock.text("holders.0.owner")).isEqualTo("billing");
      assertThat(lock.text("holders.0.labels.zone")).isEqualTo("a");
    }
  }

  @Test
  void prefersVariablesToAConfigurationFile() throws IOException {
    Path file = Files.writeString(secure.directory().resolve("token"), token + "\n");
    var variables =
        Map.of(
            "HOLDFAST_ENDPOINTS", secure.endpoints().get(0).replace("https://", ""),
            "HOLDFAST_CACERT", secure.certificates().ca().toString(),
            "HOLDFAST_CERT", app.cert().toString(),
            "HOLDFAST_KEY", app.key().toString(),
            "HOLDFAST_AUTH_TOKEN_FILE", file.toString());
    assertThat(userOf(variables, "holdfast.endpoints=" + deadEndpoint(), "holdfast.user=nobody"))
        .isEqualTo("robot");
    assertThat(userOf(variables, "holdfast.auth-token=" + secure.rootToken())).isEqualTo("root");
  }

  @Test
  void logsInWithAPasswordThatEndsWithANewline() {
    assertThat(
            userOf(
                Map.of("HOLDFAST_PASSWORD", TestCluster.ROOT_PASSWORD + "\n"),
                "holdfast.endpoints=" + secure.endpoints().get(0),
                "holdfast.cacert=" + secure.certificates().ca(),
                "holdfast.cert=" + app.cert(),
                "holdfast.key=" + app.key(),
                "holdfast.user=root"))
        .isEqualTo("root");
  }

  @Test
  void usesAnSslBundleAndNeedsOnlyTheDocumentedPermissions() {
    try (var context =
        start(
            Application.class,
            Map.of(),
            "holdfast.endpoints=" + secure.endpoints().get(0),
            "holdfast.ssl-bundle=b",
            "spring.ssl.bundle.pem.b.truststore.certificate=file:" + secure.certificates().ca(),
            "spring.ssl.bundle.pem.b.keystore.certificate=file:" + app.cert(),
            "spring.ssl.bundle.pem.b.keystore.private-key=file:" + app.key())) {
      var provider = new HoldfastLockProvider(context.getBean(Holdfast.class));
      provider.lock(configuration("team/a", HOUR, HOUR)).orElseThrow().unlock();
      assertThat(provider.lock(configuration("team/a", HOUR, HOUR))).isEmpty();
      provider.lock(configuration("locks/a", HOUR, Duration.ZERO)).orElseThrow().unlock();
      assertThatThrownBy(() -> provider.lock(configuration("locks/a", HOUR, HOUR)))
          .isInstanceOfSatisfying(
              HoldfastException.class, e -> assertThat(e.code()).isEqualTo("PERMISSION_DENIED"));
    }
  }

  @Test
  void startsWhileTheClusterIsDown() {
    String dead = deadEndpoint();
    try (var context =
        start(Application.class, Map.of(), "holdfast.endpoints=" + dead, "holdfast.timeout=1s")) {
      var provider = new HoldfastLockProvider(context.getBean(Holdfast.class));
      assertThatThrownBy(() -> provider.lock(configuration("a", HOUR, HOUR)))
          .isInstanceOfSatisfying(
              HoldfastException.class, e -> assertThat(e.code()).isEqualTo("UNAVAILABLE"));
    }
  }

  @Test
  void failsToStartWithAPreferredEndpointThatIsNotListed() {
    var variables = Map.of("HOLDFAST_PREFERRED_ENDPOINTS", deadEndpoint());
    assertThatThrownBy(
            () -> start(Application.class, variables, "holdfast.endpoints=" + endpoint()))
        .hasMessageContaining("must be among the endpoints");
  }

  @Test
  void describesItsPropertiesForEditors() throws IOException {
    var metadata = new ClassPathResource("META-INF/spring-configuration-metadata.json");
    assertThat(metadata.getContentAsString(UTF_8)).contains("holdfast.drain-time", "at shutdown");
  }
}
