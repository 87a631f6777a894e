package holdfast.spring;

import holdfast.client.Logging;
import java.text.MessageFormat;
import java.util.ResourceBundle;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/**
 * Writes the client's messages to the log that Spring itself uses, which works until the context
 * has closed. A bridge such as {@code slf4j-jdk-platform-logging} would affect the whole JVM, and
 * the JDK does not find one inside a packaged jar.
 */
final class SpringLogger implements System.Logger {
  private final Log log = LogFactory.getLog(getName());

  private SpringLogger() {}

  /** Does nothing if Spring's log discards everything, as SLF4J does without a provider. */
  static void install() {
    var logger = new SpringLogger();
    if (logger.isLoggable(Level.ERROR)) {
      Logging.redirect(logger);
    }
  }

  @Override
  public String getName() {
    return "holdfast";
  }

  @Override
  public boolean isLoggable(Level level) {
    return switch (level) {
      case ALL, TRACE -> log.isTraceEnabled();
      case DEBUG -> log.isDebugEnabled();
      case INFO -> log.isInfoEnabled();
      case WARNING -> log.isWarnEnabled();
      case ERROR -> log.isErrorEnabled();
      case OFF -> false;
    };
  }

  @Override
  public void log(Level level, ResourceBundle bundle, String message, Throwable error) {
    switch (level) {
      case ALL, TRACE -> log.trace(message, error);
      case DEBUG -> log.debug(message, error);
      case INFO -> log.info(message, error);
      case WARNING -> log.warn(message, error);
      case ERROR -> log.error(message, error);
      case OFF -> {}
    }
  }

  @Override
  public void log(Level level, ResourceBundle bundle, String format, Object... arguments) {
    boolean isPlain = arguments == null || arguments.length == 0;
    log(
        level,
        bundle,
        isPlain ? format : MessageFormat.format(format, arguments),
        (Throwable) null);
  }
}
