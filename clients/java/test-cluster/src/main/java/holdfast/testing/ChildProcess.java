package holdfast.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.Writer;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** A background program that receives signals, and that dies with this JVM even after SIGKILL. */
public final class ChildProcess implements AutoCloseable {
  /**
   * Starts the program in its own process group, and sends the group each signal that is named on
   * standard input. The input closes when the JVM exits, and the script then kills the group.
   */
  private static final String SUPERVISOR =
      """
      set -m
      "$@" </dev/null >&2 &
      set +m
      exec 2>/dev/null
      trap '' HUP INT PIPE TERM
      while read -r signal; do kill "-$signal" -- "-$!"; echo $?; done
      kill -KILL -- "-$!"
      wait
      """;

  private final Process supervisor;
  private final Writer signals;
  private final BufferedReader results;
  private boolean isClosed;

  private ChildProcess(Process supervisor) {
    this.supervisor = supervisor;
    this.signals = supervisor.outputWriter(UTF_8);
    this.results = supervisor.inputReader(UTF_8);
  }

  /** Starts a program, and appends both of its outputs to {@code log}. */
  public static ChildProcess start(List<String> command, Map<String, String> variables, Path log) {
    List<String> words =
        Programs.concat(List.of("bash", "-c", SUPERVISOR, "bash"), command.toArray(String[]::new));
    ProcessBuilder builder =
        Programs.builder(words, variables).redirectError(Redirect.appendTo(log.toFile()));
    return new ChildProcess(Unchecked.get(builder::start));
  }

  /** Sends a signal, such as {@code "TERM"} or {@code "STOP"}. Throws if the program has exited. */
  public void signal(String name) {
    if (!send(name))
      throw new IllegalStateException("cannot send SIG" + name + " to a process that has exited");
  }

  /** Returns true until the program exits. A frozen program is still alive. */
  public boolean isAlive() {
    return send("0");
  }

  private synchronized boolean send(String signal) {
    return !isClosed
        && Unchecked.get(
            () -> {
              signals.write(signal + "\n");
              signals.flush();
              return "0".equals(results.readLine());
            });
  }

  /** Kills the program with SIGKILL, and waits until it has exited, even if interrupted. */
  @Override
  public synchronized void close() {
    if (isClosed) return;
    isClosed = true;
    Unchecked.run(
        () -> {
          signals.close();
          // The output closes when the supervisor exits. Unlike waitFor, a read ignores interrupts.
          results.transferTo(Writer.nullWriter());
          results.close();
        });
    supervisor.destroy();
  }
}
