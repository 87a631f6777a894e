package holdfast.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import holdfast.client.Holdfast;
import holdfast.testing.Programs;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KilledJvmTest {
  static final class Main {
    public static void main(String[] args) throws IOException {
      Holdfast client = HoldfastCluster.shared().clientBuilder().connect();
      client.kv().put("a", "stored");
      System.out.println(client.kv().get("a").orElseThrow().value());
      System.in.read();
    }

    private Main() {}
  }

  @Test
  void ignoresTheDevelopersVariablesAndLeavesNothingBehind(@TempDir Path temporary)
      throws IOException {
    String missing = temporary.resolve("missing.pem").toString();
    // A node rejects the first file, and a client rejects the second file.
    Map<String, String> variables =
        Map.of(
            "HOLDFAST_CERT_FILE", missing,
            "HOLDFAST_AUTH_TOKEN_FILE", missing,
            "TMPDIR", temporary.toString());
    List<String> command =
        List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName());
    Process jvm = Programs.builder(command, variables).redirectError(Redirect.INHERIT).start();
    List<ProcessHandle> processes;
    try {
      assertThat(jvm.inputReader(UTF_8).readLine()).isEqualTo("stored");
      processes = jvm.descendants().toList();
      assertThat(processes).hasSize(4);
      assertThat(temporary).isDirectoryContaining("glob:**/holdfast-dev-*");
    } finally {
      jvm.destroyForcibly();
    }
    // A container's process 1 may never reap an orphan, which then counts as alive, but has no
    // command.
    await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> processes.stream().allMatch(process -> process.info().command().isEmpty()));
    assertThat(temporary).isDirectoryNotContaining("glob:**/holdfast-dev-*");
  }
}
