package holdfast.testing;

import static java.util.concurrent.TimeUnit.SECONDS;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Finds and runs the programs that tests need. */
public final class Programs {
  private static final int TIMEOUT_SECONDS = 60;

  /** The exit code and the output of a program that has finished. */
  public record Result(int exitCode, String stdout, String stderr) {
    /** Returns the standard output without surrounding space, or throws if the program failed. */
    public String orThrow() {
      if (exitCode != 0)
        throw new IllegalStateException("exit code " + exitCode + ": " + stdout + stderr);
      return stdout.strip();
    }
  }

  private Programs() {}

  /** Returns the command that {@code npm run build} has built in this checkout. */
  public static List<String> holdfast() {
    for (Path folder = Path.of("").toAbsolutePath(); folder != null; folder = folder.getParent()) {
      Path built = folder.resolve("dist/cjs/holdfast.cjs");
      if (Files.exists(built)) return List.of("node", built.toString());
    }
    throw new IllegalStateException("the holdfast command was not found; run `npm run build`");
  }

  /** Returns the {@code java} command of JDK 25, which has virtual threads. */
  public static Path java25() {
    String name = "HOLDFAST_JAVA_25";
    String chosen = System.getProperty(name, System.getenv(name));
    if (chosen != null) return Path.of(chosen);
    if (Runtime.version().feature() >= 25)
      return Path.of(System.getProperty("java.home"), "bin", "java");
    throw new IllegalStateException(
        "this test needs JDK 25; run `npm test -- java`, or set " + name + " to its bin/java");
  }

  /** Prepares a process that inherits none of this process's {@code HOLDFAST_*} variables. */
  public static ProcessBuilder builder(List<String> command, Map<String, String> variables) {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(name -> name.startsWith("HOLDFAST_"));
    builder.environment().putAll(variables);
    return builder;
  }

  /** Runs a program without input until it exits. Kills it and throws after one minute. */
  public static Result run(ProcessBuilder builder) {
    return Unchecked.get(
        () -> {
          Path stdout = Files.createTempFile("holdfast-java-", ".out");
          Path stderr = Files.createTempFile("holdfast-java-", ".err");
          try {
            Process process =
                builder.redirectOutput(stdout.toFile()).redirectError(stderr.toFile()).start();
            try {
              process.getOutputStream().close();
              if (!process.waitFor(TIMEOUT_SECONDS, SECONDS)) {
                throw new IllegalStateException(
                    builder.command()
                        + " timed out: "
                        + Files.readString(stdout)
                        + Files.readString(stderr));
              }
              return new Result(
                  process.exitValue(), Files.readString(stdout), Files.readString(stderr));
            } finally {
              if (process.isAlive()) process.descendants().forEach(ProcessHandle::destroyForcibly);
              process.destroyForcibly();
            }
          } finally {
            Files.delete(stdout);
            Files.delete(stderr);
          }
        });
  }

  static List<String> concat(List<String> first, String... rest) {
    List<String> all = new ArrayList<>(first);
    all.addAll(List.of(rest));
    return all;
  }
}
