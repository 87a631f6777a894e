package holdfast.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.testing.Certificates.Identity;
import holdfast.testing.Certificates.KeyFormat;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.nio.file.Files;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Execution(ExecutionMode.CONCURRENT)
class TestClusterTest {
  @Test
  void aSecureClusterSurvivesAFrozenAndAKilledNode() throws IOException {
    TestCluster cluster = TestCluster.startMutualTls(3);
    try (cluster) {
      cluster.post("kv.put", "{\"key\":\"a\",\"value\":\"1\"}").orThrow();
      TestNode first = cluster.leader();
      first.freeze();
      assertThat(cluster.leader()).isNotSameAs(first);
      first.thaw();
      first.kill();
      assertThat(cluster.followers()).hasSize(1);
      first.restart();
      cluster.awaitReady();
      assertThat(cluster.cli("get", "a", "--timeout=30s").orThrow()).isEqualTo("1");
      assertThat(first.post("auth.whoami", "{}").text("roles.0")).isEqualTo("root");

      Identity rsa = cluster.certificates().issue("ana", KeyFormat.PKCS1_RSA);
      Identity ec = cluster.certificates().issue("ana", KeyFormat.SEC1_EC);
      assertThat(Files.readString(rsa.key())).contains("BEGIN RSA PRIVATE KEY");
      assertThat(Files.readString(ec.key())).contains("BEGIN EC PRIVATE KEY");
    }
    assertThat(cluster.nodes()).noneMatch(TestNode::isRunning);
    assertThat(cluster.directory()).doesNotExist();
  }

  @Test
  void theProxyLosesAResponseAndThenEverything() throws Exception {
    TestCluster cluster = TestCluster.shared();
    try (TcpProxy proxy = TcpProxy.to(cluster.leader())) {
      proxy.dropNextResponse("kv.put");
      assertThatThrownBy(() -> put(proxy, TestCluster.PATIENCE)).isInstanceOf(IOException.class);
      assertThat(proxy.droppedResponses()).isOne();
      assertThat(cluster.cli("get", "proxied", "--timeout=30s").orThrow()).isEqualTo("1");

      proxy.blackHole();
      assertThatThrownBy(() -> put(proxy, Duration.ofMillis(200)))
          .isInstanceOf(HttpTimeoutException.class);
      proxy.heal();
      assertThat(put(proxy, TestCluster.PATIENCE)).isEqualTo(200);
      assertThat(proxy.requests("kv.put")).isEqualTo(2);
    }
  }

  private static int put(TcpProxy proxy, Duration timeout)
      throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(proxy.endpoint() + "/v1/kv/put"))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/json")
            .timeout(timeout)
            .POST(BodyPublishers.ofString("{\"key\":\"proxied\",\"value\":\"1\"}"))
            .build();
    return HttpClient.newHttpClient().send(request, BodyHandlers.discarding()).statusCode();
  }
}
