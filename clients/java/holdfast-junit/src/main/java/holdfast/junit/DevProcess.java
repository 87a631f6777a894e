package holdfast.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A process of {@code holdfast dev}. It stops its nodes and deletes their files when its standard
 * input closes, which the operating system does even if this JVM is killed.
 */
final class DevProcess {
  private static final List<String> ARGUMENTS =
      List.of("dev", "--memory", "--port", "0", "--json", "--until-stdin-closes");
  private static final Pattern READY = Pattern.compile("\"endpoints\":\\[([^]]+)]");
  private static final Pattern URL = Pattern.compile("http://[^\"]+");

  /** The command itself gives up after 30 seconds. */
  private static final int START_SECONDS = 90;

  private static final int STOP_SECONDS = 20;

  private final String title;
  private final Process process;
  private final CompletableFuture<List<String>> endpoints = new CompletableFuture<>();
  private final Queue<String> output = new ConcurrentLinkedQueue<>();

  DevProcess(List<String> command) {
    List<String> words = new ArrayList<>(command);
    words.addAll(ARGUMENTS);
    title = "`" + String.join(" ", words) + "`";
    var builder = new ProcessBuilder(words).redirectErrorStream(true);
    // The nodes would read these variables as their settings.
    builder.environment().keySet().removeIf(name -> name.startsWith("HOLDFAST_"));
    try {
      process = builder.start();
    } catch (IOException e) {
      throw new IllegalStateException("cannot run " + title + "; " + Command.ADVICE, e);
    }
    var reader = new Thread(this::readOutput, "holdfast-dev-output");
    reader.setDaemon(true);
    reader.start();
  }

  private void readOutput() {
    try (BufferedReader lines = process.inputReader(UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        output.add(line);
        Matcher ready = READY.matcher(line);
        if (ready.find()) {
          endpoints.complete(
              URL.matcher(ready.group(1)).results().map(MatchResult::group).toList());
        }
      }
      endpoints.completeExceptionally(new IOException("the command has exited"));
    } catch (IOException e) {
      endpoints.completeExceptionally(e);
    }
  }

  /** Waits until the cluster is ready. Stops the process and throws if that fails. */
  List<String> awaitEndpoints() {
    try {
      return endpoints.get(START_SECONDS, SECONDS);
    } catch (ExecutionException | TimeoutException | InterruptedException e) {
      stop();
      if (e instanceof InterruptedException) {
        Thread.currentThread().interrupt();
      }
      throw new IllegalStateException(
          title + " did not start a cluster. Its output:\n" + String.join("\n", output), e);
    }
  }

  /** Waits until the process has exited, even on an interrupted thread. */
  void stop() {
    try {
      // Unlike a signal, this also reaches the command through a wrapper such as npx.
      process.getOutputStream().close();
    } catch (IOException e) {
      process.destroy();
    }
    if (process.onExit().completeOnTimeout(null, STOP_SECONDS, SECONDS).join() == null) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
  }
}
