package holdfast.testing;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** One process of a {@link TestCluster}. */
public final class TestNode {
  private final TestCluster cluster;
  private final String name;
  private final String endpoint;
  private final List<String> command;
  private final Path log;
  private volatile ChildProcess process;
  private volatile boolean isFrozen;

  TestNode(TestCluster cluster, String name, String endpoint, List<String> command) {
    this.cluster = cluster;
    this.name = name;
    this.endpoint = endpoint;
    this.command = command;
    this.log = cluster.directory().resolve(name + ".log");
  }

  public String name() {
    return name;
  }

  /** Returns the URL for clients, which stays the same after a restart. */
  public String endpoint() {
    return endpoint;
  }

  /** Returns true if the process is alive and not frozen. */
  public boolean isRunning() {
    return process != null && !isFrozen && process.isAlive();
  }

  /** Kills the process with SIGKILL, and waits until it has exited. */
  public synchronized void kill() {
    if (process != null) process.close();
    isFrozen = false;
  }

  /**
   * Starts the node with its data, after killing the current process if there is one. A node needs
   * a quorum to become ready, so this method does not wait; see {@link TestCluster#awaitReady}.
   */
  public synchronized void restart() {
    kill();
    process = ChildProcess.start(command, Map.of(), log);
  }

  /** Kills the node, and restarts it with the data of a backup. It must be the only member. */
  public synchronized void restore(Path backup) {
    kill();
    Path data = cluster.directory().resolve(name);
    Unchecked.run(() -> Files.move(data, data.resolveSibling(name + "-lost-" + System.nanoTime())));
    List<String> arguments = Programs.concat(List.of("backup", "restore"), backup.toString());
    command.stream()
        .filter(flag -> flag.matches("--(name|data-dir|initial-cluster)=.*"))
        .forEach(arguments::add);
    cluster.cli(arguments.toArray(String[]::new)).orThrow();
    restart();
  }

  /** Stops the process with SIGSTOP. Its connections stay open, but it does not respond. */
  public synchronized void freeze() {
    isFrozen = true;
    process.signal("STOP");
  }

  /** Continues a frozen process. */
  public synchronized void thaw() {
    process.signal("CONT");
    isFrozen = false;
  }

  /** Sends one request to this node; see {@link TestCluster#post}. */
  public Response post(String operation, String json) {
    return Unchecked.get(() -> cluster.post(this, operation, json, TestCluster.PATIENCE));
  }

  /** Returns everything that the node has logged. */
  public String log() {
    return Files.exists(log) ? Unchecked.get(() -> Files.readString(log)) : "";
  }

  @Override
  public String toString() {
    return name + " at " + endpoint;
  }
}
