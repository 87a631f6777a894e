package example;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.event.EventListener;
import org.springframework.core.io.ClassPathResource;
import org.springframework.stereotype.Component;

/** Runs on the worker's thread, so an order is retried if its receipt fails. */
@Component
class Receipts {
  private static final Logger log = LoggerFactory.getLogger(Receipts.class);

  @EventListener
  void send(Shop.Shipped event) throws IOException {
    String template = new ClassPathResource("receipt.txt").getContentAsString(UTF_8);
    log.info(template.strip().formatted(event.order()));
  }
}
