package holdfast.client;

import java.util.Objects;
import java.util.ResourceBundle;

/**
 * The log of all clients in this JVM. By default, it is the {@link System.Logger} named {@code
 * holdfast}, which usually writes to {@code java.util.logging}. That library discards messages as
 * soon as the JVM begins to shut down, which is when workers are drained.
 */
public final class Logging {
  private static volatile System.Logger target = System.getLogger("holdfast");
  private static final System.Logger FORWARDER = new Forwarder();

  private Logging() {}

  /** Sends all further messages to another logger. The Spring Boot module calls this method. */
  public static void redirect(System.Logger logger) {
    target = Objects.requireNonNull(logger);
  }

  /** Returns a logger that writes to the current destination, for code that extends the client. */
  public static System.Logger logger() {
    return FORWARDER;
  }

  private static final class Forwarder implements System.Logger {
    @Override
    public String getName() {
      return target.getName();
    }

    @Override
    public boolean isLoggable(Level level) {
      return target.isLoggable(level);
    }

    @Override
    public void log(Level level, ResourceBundle bundle, String message, Throwable error) {
      target.log(level, bundle, message, error);
    }

    @Override
    public void log(Level level, ResourceBundle bundle, String format, Object... arguments) {
      target.log(level, bundle, format, arguments);
    }
  }
}
