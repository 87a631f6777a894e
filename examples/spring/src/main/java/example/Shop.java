package example;

import holdfast.client.Codec;
import holdfast.client.DeclaredWorker;
import holdfast.client.Holdfast;
import holdfast.client.WorkQueue;
import holdfast.spring.HoldfastLockProvider;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

/**
 * A service whose instances share a scheduled method, a leader, a queue and a job. Each {@link
 * DeclaredWorker} bean is started when the application is ready, and is drained at shutdown.
 */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
public class Shop {
  private static final Logger log = LoggerFactory.getLogger(Shop.class);

  record Shipped(String order) {}

  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }

  @Bean
  LockProvider lockProvider(Holdfast holdfast) {
    return new HoldfastLockProvider(holdfast, "shop/");
  }

  @Bean
  WorkQueue<String> orders(Holdfast holdfast) {
    return holdfast.queue("shop/orders", Codec.text());
  }

  /** Ships the orders of different customers concurrently, and each customer's in order. */
  @Bean
  DeclaredWorker shipping(WorkQueue<String> orders, ApplicationEventPublisher events) {
    return orders
        .worker(item -> events.publishEvent(new Shipped(item.value())))
        .concurrency(4)
        .declare();
  }

  /** Leads until a loss or a shutdown interrupts the handler. */
  @Bean
  DeclaredWorker leader(Holdfast holdfast) {
    return holdfast
        .election("shop/leader")
        .worker(
            "process " + ProcessHandle.current().pid(),
            term -> {
              log.info("leading with token {}", term.token());
              try {
                new CountDownLatch(1).await();
              } finally {
                log.info("no longer leading");
              }
            })
        .declare();
  }

  /** Unlike a scheduled method, a job records its runs, and is taken over after a crash. */
  @Bean
  DeclaredWorker report(Holdfast holdfast) {
    return holdfast
        .job("shop/report")
        .every(Duration.ofSeconds(10))
        .worker(run -> log.info("reported for {}", run.scheduledAt()))
        .declare();
  }
}
