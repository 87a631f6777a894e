package holdfast.spring;

import static holdfast.spring.Fixtures.clientOf;
import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.isHeld;
import static holdfast.spring.Fixtures.start;
import static holdfast.spring.Fixtures.uniqueName;
import static java.util.concurrent.TimeUnit.HOURS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Holdfast;
import holdfast.client.Worker;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Closes a Spring Boot application while a method, a handler and a leader are running. */
class ShutdownTest {
  /** Stands for a bean that the work needs, such as a connection pool. */
  static class Database implements SmartLifecycle, DisposableBean {
    final List<String> events = new CopyOnWriteArrayList<>();
    final CountDownLatch mayFinish = new CountDownLatch(1);
    private final Holdfast client;

    Database(Holdfast client) {
      this.client = client;
    }

    void work(String who, CountDownLatch until) {
      events.add(who + " started");
      try {
        until.await();
        events.add(who + " finished");
      } catch (InterruptedException e) {
        events.add(who + " interrupted");
        Thread.currentThread().interrupt();
      }
    }

    /** The phase in which the web server stops, after its graceful shutdown. */
    @Override
    public int getPhase() {
      return DEFAULT_PHASE - 2048;
    }

    @Override
    public boolean isRunning() {
      return true;
    }

    @Override
    public void start() {}

    @Override
    public void stop() {
      events.add("stopped");
      mayFinish.countDown();
    }

    @Override
    public void destroy() {
      client.kv().get("the client must still be open");
      events.add("destroyed");
    }
  }

  static class Report {
    private final Database database;

    Report(Database database) {
      this.database = database;
    }

    @Scheduled(fixedDelay = 1, timeUnit = HOURS)
    @SchedulerLock(name = "report")
    public void run() {
      database.work(HoldfastLockProvider.held().name(), database.mayFinish);
    }
  }

  @EnableAutoConfiguration(
      excludeName =
          "org.springframework.boot.autoconfigure.integration.IntegrationAutoConfiguration")
  @EnableScheduling
  @EnableSchedulerLock(defaultLockAtMostFor = "1h")
  @Import({Database.class, Report.class})
  static class Application {
    @Value("${test.prefix}")
    String prefix;

    @Bean
    LockProvider lockProvider(Holdfast client) {
      return new HoldfastLockProvider(client, prefix);
    }

    @Bean(destroyMethod = "")
    Worker handler(Holdfast client, Database database) {
      var queue = client.queue(prefix + "orders");
      queue.push("order");
      return queue.worker(item -> database.work("handler", database.mayFinish)).start();
    }

    @Bean(destroyMethod = "")
    Worker leader(Holdfast client, Database database) {
      return client
          .election(prefix + "leader")
          .worker("me", term -> database.work("leader", new CountDownLatch(1)))
          .start();
    }
  }

  @Import(Application.class)
  static class WithOwnClient {
    @Bean
    Holdfast ownClient() {
      return clientOf(endpoint()).connect();
    }
  }

  private final String prefix = uniqueName() + "/";
  private final String method = prefix + "report";

  private ConfigurableApplicationContext startWorking(Class<?> application, String drainTime) {
    var context =
        start(
            application,
            Map.of(),
            "holdfast.endpoints=" + endpoint(),
            "holdfast.drain-time=" + drainTime,
            "test.prefix=" + prefix);
    List<String> events = context.getBean(Database.class).events;
    eventually().until(() -> events.size() == 3);
    events.clear();
    return context;
  }

  @Test
  void letsTheWorkFinishBeforeItsBeansAreDestroyed() throws InterruptedException {
    try (var context = startWorking(Application.class, "10m")) {
      Database database = context.getBean(Database.class);
      Holdfast client = context.getBean(Holdfast.class);
      var closing = new Thread(context::close);
      closing.start();
      try {
        eventually().until(() -> !isHeld(prefix + "leader"));
      } finally {
        database.mayFinish.countDown();
      }
      closing.join();
      assertThat(database.events)
          .hasSize(5)
          .contains("leader interrupted", "handler finished", method + " finished")
          .endsWith("stopped", "destroyed");
      assertThat(isHeld(method)).isFalse();
      assertThatThrownBy(() -> client.kv().get("a")).hasMessageContaining("closed");
    }
  }

  @Test
  void interruptsTheWorkOfTheApplicationsOwnClientAfterTheDrainTime() {
    Database database;
    try (var context = startWorking(WithOwnClient.class, "100ms")) {
      assertThat(context.getBeanNamesForType(Holdfast.class)).containsExactly("ownClient");
      database = context.getBean(Database.class);
    }
    assertThat(database.events)
        .hasSize(5)
        .contains("leader interrupted", "handler interrupted", method + " interrupted")
        .endsWith("stopped", "destroyed");
    assertThat(isHeld(method)).isFalse();
  }

  @Test
  void drainsAStoppedContextOnlyWhenItIsClosed() {
    Database database;
    try (var context = startWorking(Application.class, "100ms")) {
      database = context.getBean(Database.class);
      database.mayFinish.countDown();
      context.stop();
      assertThat(context.getBean("leader", Worker.class).isRunning()).isTrue();
      assertThat(database.events).doesNotContain("leader interrupted");
    }
    assertThat(database.events).containsSubsequence("stopped", "leader interrupted", "stopped");
  }
}
