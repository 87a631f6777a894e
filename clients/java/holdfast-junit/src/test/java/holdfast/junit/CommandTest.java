package holdfast.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CommandTest {
  @TempDir Path directory;

  private String install(String folder) throws IOException {
    Path command = Files.createDirectories(directory.resolve(folder)).resolve("holdfast");
    assertThat(Files.createFile(command).toFile().setExecutable(true)).isTrue();
    return command.toString();
  }

  @Test
  void prefersTheVariableAndThenNpmToThePath() throws IOException {
    Path module = directory.resolve("project/module");
    Map<String, String> path = Map.of("PATH", directory.resolve("bin").toString());
    String onPath = install("bin");
    assertThat(Command.find(path, module)).containsExactly(onPath);
    String ofNpm = install("project/node_modules/.bin");
    assertThat(Command.find(path, module)).containsExactly(ofNpm);
    assertThat(Command.find(Map.of("HOLDFAST_COMMAND", " node \"/it's mine\"/hf.cjs"), module))
        .containsExactly("node", "/it's mine/hf.cjs");
  }

  @Test
  void saysWhatToDoIfTheCommandIsMissing() throws IOException {
    Files.createDirectory(directory.resolve("holdfast"));
    assertThatThrownBy(() -> Command.find(Map.of("PATH", directory.toString()), directory))
        .hasMessageContainingAll("was not found", "PATH", "HOLDFAST_COMMAND");
    String missing = directory.resolve("missing").toString();
    assertThatThrownBy(() -> new DevProcess(List.of(missing)))
        .hasMessageContainingAll(missing, "HOLDFAST_COMMAND");
  }

  @Test
  void showsTheOutputOfACommandThatFails() {
    var process = new DevProcess(List.of("sh", "-c", "echo $((6 * 7)) nodes >&2"));
    assertThatThrownBy(process::awaitEndpoints)
        .hasMessageContainingAll("did not start a cluster", "42 nodes");
  }
}
