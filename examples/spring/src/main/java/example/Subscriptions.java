package example;

import static holdfast.client.PushOption.group;

import holdfast.client.WorkQueue;
import holdfast.spring.HoldfastLockProvider;
import java.util.List;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Places the subscribers' orders every five seconds, on one instance at a time. */
@Component
public class Subscriptions {
  private static final Logger log = LoggerFactory.getLogger(Subscriptions.class);

  private final WorkQueue<String> orders;

  Subscriptions(WorkQueue<String> orders) {
    this.orders = orders;
  }

  @Scheduled(fixedRate = 5000)
  @SchedulerLock(name = "subscriptions", lockAtLeastFor = "4s")
  public void placeOrders() {
    log.info("ordering with token {}", HoldfastLockProvider.held().token());
    for (String customer : List.of("ada", "grace")) {
      orders.push("a teapot for " + customer, group(customer));
      orders.push("tea for " + customer, group(customer));
    }
  }
}
