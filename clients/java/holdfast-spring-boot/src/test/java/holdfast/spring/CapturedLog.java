package holdfast.spring;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.slf4j.LoggerFactory;

/**
 * Collects the messages of the logger "holdfast", including the messages of concurrent tests. The
 * tests have no bridge from {@code java.util.logging}, just like a JVM that is shutting down.
 */
final class CapturedLog extends AppenderBase<ILoggingEvent> implements AutoCloseable {
  private final Logger logger = logger();
  private final List<String> messages = new CopyOnWriteArrayList<>();

  CapturedLog() {
    start();
    logger.addAppender(this);
  }

  /** SLF4J returns a substitute while another thread initializes it. */
  private static Logger logger() {
    return (Logger)
        Fixtures.eventually()
            .until(() -> LoggerFactory.getLogger("holdfast"), Logger.class::isInstance);
  }

  List<String> containing(String text) {
    return messages.stream().filter(message -> message.contains(text)).toList();
  }

  @Override
  protected void append(ILoggingEvent event) {
    messages.add(event.getFormattedMessage());
  }

  @Override
  public void close() {
    logger.detachAppender(this);
  }
}
