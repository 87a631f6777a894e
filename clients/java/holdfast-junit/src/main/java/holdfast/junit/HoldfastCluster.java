package holdfast.junit;

import holdfast.client.Holdfast;
import holdfast.client.HoldfastBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * Three real nodes on free loopback ports, with their data in a temporary directory. The nodes stop
 * and the directory is deleted when the JVM exits, even if the JVM is killed.
 *
 * <p>The cluster needs the {@code holdfast} command. That is the command in the variable {@code
 * HOLDFAST_COMMAND}, or else {@code node_modules/.bin/holdfast} in or above the working directory,
 * or else the executable on the PATH. All other {@code HOLDFAST_*} variables are ignored.
 */
public final class HoldfastCluster implements AutoCloseable {
  /** The Spring properties that belong to another cluster. An empty value unsets each of them. */
  private static final List<String> UNSET_PROPERTIES =
      List.of(
          "preferred-endpoints",
          "auth-token",
          "auth-token-file",
          "user",
          "password",
          "cacert",
          "cert",
          "key",
          "ssl-bundle");

  private static HoldfastCluster shared;

  private final DevProcess process;
  private final List<String> endpoints;
  private final boolean isShared;

  private HoldfastCluster(boolean isShared) {
    this.process = new DevProcess(Command.find(System.getenv(), Path.of("").toAbsolutePath()));
    this.endpoints = process.awaitEndpoints();
    this.isShared = isShared;
  }

  /**
   * Starts an empty cluster, and waits until it is ready.
   *
   * @throws IllegalStateException if the command is missing or fails
   */
  public static HoldfastCluster start() {
    return new HoldfastCluster(false);
  }

  /**
   * Returns the cluster that all tests in this JVM share, and starts it if necessary. It keeps its
   * data between tests, and outlives the JVM's shutdown hooks. {@link #close} has no effect on it.
   *
   * @throws IllegalStateException if the command is missing or fails
   */
  public static synchronized HoldfastCluster shared() {
    if (shared == null) {
      shared = new HoldfastCluster(true);
    }
    return shared;
  }

  /** Returns the URLs of the nodes. */
  public List<String> endpoints() {
    return endpoints;
  }

  /** Returns a builder for a client of this cluster, which reads no environment variables. */
  public HoldfastBuilder clientBuilder() {
    return Holdfast.builder(Map.of()).endpoints(endpoints);
  }

  /** Like {@link #clientBuilder()}, for a client in a namespace such as {@code billing-test}. */
  public HoldfastBuilder clientBuilder(String namespace) {
    return clientBuilder()
        .endpoints(endpoints.stream().map(url -> url + "/ns/" + namespace).toList());
  }

  /**
   * Adds the Spring properties that point {@code holdfast-spring-boot} to this cluster, and that
   * unset the credentials and TLS files of any other cluster. In a {@code @DynamicPropertySource}
   * method, pass {@code registry::add}.
   */
  public void addProperties(BiConsumer<String, Supplier<Object>> registry) {
    registry.accept("holdfast.endpoints", () -> String.join(",", endpoints));
    UNSET_PROPERTIES.forEach(name -> registry.accept("holdfast." + name, () -> ""));
  }

  /** Stops the nodes and deletes their data. */
  @Override
  public void close() {
    if (!isShared) {
      process.stop();
    }
  }
}
