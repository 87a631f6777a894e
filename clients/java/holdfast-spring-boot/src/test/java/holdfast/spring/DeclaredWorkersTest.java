package holdfast.spring;

import static holdfast.spring.Fixtures.endpoint;
import static holdfast.spring.Fixtures.eventually;
import static holdfast.spring.Fixtures.isHeld;
import static holdfast.spring.Fixtures.uniqueName;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.DeclaredWorker;
import holdfast.client.Holdfast;
import holdfast.client.Worker;
import holdfast.client.WorkerBuilder;
import holdfast.testing.Ports;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.MapPropertySource;

class DeclaredWorkersTest {
  @ImportAutoConfiguration(HoldfastAutoConfiguration.class)
  static class Application {}

  static class Empty {}

  record OnReady(Runnable action) {
    @EventListener(ApplicationReadyEvent.class)
    void on() {
      action.run();
    }
  }

  record OnRefresh(Runnable action) {
    @EventListener(ContextRefreshedEvent.class)
    void on() {
      action.run();
    }
  }

  private final String name = uniqueName();
  private final List<String> events = new CopyOnWriteArrayList<>();

  private WorkerBuilder leader(Holdfast client) {
    return client
        .election(name)
        .worker(
            "me",
            term -> {
              events.add("leading");
              try {
                new CountDownLatch(1).await();
              } finally {
                events.add("interrupted");
              }
            });
  }

  private static void declare(
      GenericApplicationContext context, Function<Holdfast, WorkerBuilder> worker) {
    context.registerBean(
        DeclaredWorker.class, () -> worker.apply(context.getBean(Holdfast.class)).declare());
  }

  private static SpringApplicationBuilder application(Consumer<GenericApplicationContext> beans) {
    return Fixtures.application(Application.class, Map.of())
        .properties("holdfast.endpoints=" + endpoint())
        .initializers(context -> beans.accept((GenericApplicationContext) context));
  }

  private static void onRun(GenericApplicationContext context, Runnable action) {
    context.registerBean(ApplicationRunner.class, () -> arguments -> action.run());
  }

  private static void runChild(ApplicationContext parent) {
    Fixtures.application(Empty.class, Map.of())
        .initializers(child -> child.setParent(parent))
        .run()
        .close();
  }

  private static int workers(ApplicationContext context) {
    return context.getBean(Holdfast.class).workers().size();
  }

  @Test
  void startsLazyWorkersAfterRunnersAndListeners() {
    try (var logs = new CapturedLog();
        var started =
            application(
                    context -> {
                      declare(context, this::leader);
                      onRun(
                          context,
                          () -> {
                            // Neither a child nor the application itself can start the workers.
                            runChild(context);
                            AvailabilityChangeEvent.publish(
                                context, ReadinessState.ACCEPTING_TRAFFIC);
                            events.add("runner " + workers(context));
                          });
                      context.registerBean(
                          OnReady.class,
                          () -> new OnReady(() -> events.add("ready " + workers(context))));
                    })
                .lazyInitialization(true)
                .run()) {
      assertThat(workers(started)).isOne();
      eventually().until(() -> events.contains("leading"));
      assertThat(events).containsOnly("ready 0", "runner 0", "leading");
      assertThat(logs.containing(name)).isEmpty();
    }
    assertThat(events).endsWith("interrupted");
    assertThat(isHeld(name)).isFalse();
  }

  @Test
  void ignoresTheRefreshOfAChild() {
    try (var context = plainContext()) {
      declare(context, this::leader);
      var isFirst = new AtomicBoolean(true);
      Runnable listener =
          () -> {
            if (isFirst.getAndSet(false)) {
              runChild(context);
              assertThat(workers(context)).isZero();
            }
          };
      context.registerBean(OnRefresh.class, () -> new OnRefresh(listener));
      context.refresh();
      assertThat(workers(context)).isOne();
    }
  }

  @Test
  void startsNoWorkerInAContextThatHasStoppedMeanwhile() {
    try (var started =
        application(
                context -> {
                  declare(context, this::leader);
                  context.registerBean(OnReady.class, () -> new OnReady(context::stop));
                })
            .run()) {
      assertThat(workers(started)).isZero();
    }
  }

  private static AnnotationConfigApplicationContext plainContext() {
    var context = new AnnotationConfigApplicationContext();
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("test", Map.of("holdfast.endpoints", endpoint())));
    context.register(Application.class);
    return context;
  }

  @Test
  void followsTheLifeCycleOfAPlainContext() {
    try (var context = plainContext()) {
      declare(context, this::leader);
      context.registerBean(
          OnRefresh.class, () -> new OnRefresh(() -> events.add("refreshed " + workers(context))));
      context.refresh();
      eventually().until(() -> events.contains("leading"));
      context.stop();
      assertThat(events).containsExactly("refreshed 0", "leading", "interrupted");
      assertThat(isHeld(name)).isFalse();
      context.start();
      eventually().until(() -> events.size() == 4);
      assertThat(workers(context)).isOne();
    }
  }

  @Test
  void startsNoWorkerIfTheStartFails() {
    try (var parent = application(context -> {}).run();
        var context = plainContext()) {
      context.setParent(parent);
      declare(context, this::leader);
      context.registerBean(
          OnRefresh.class,
          () ->
              new OnRefresh(
                  () -> {
                    throw new IllegalStateException("workers: " + workers(parent));
                  }));
      assertThatThrownBy(context::refresh).hasMessage("workers: 0");
    }
  }

  @Test
  void drainsTheWorkersOfAChildThatUsesItsParentsClient() {
    var mayFinish = new CountDownLatch(1);
    try (var parent = application(context -> {}).run()) {
      parent.getBean(Holdfast.class).queue(name).push("order");
      var child = plainContext();
      child.setParent(parent);
      declare(
          child,
          client ->
              client
                  .queue(name)
                  .worker(
                      item -> {
                        events.add("started");
                        mayFinish.await();
                        events.add("finished");
                      })
                  .drain(Duration.ZERO));
      child.registerBean(
          "leader", DeclaredWorker.class, () -> leader(parent.getBean(Holdfast.class)).declare());
      child.refresh();
      eventually().until(() -> events.size() == 2);
      var closing = HoldfastShutdown.inThread(child::close);
      eventually().until(() -> !isHeld(name));
      assertThat(closing).isNotDone();
      mayFinish.countDown();
      closing.join();
      assertThat(events).endsWith("finished");
      assertThat(workers(parent)).isZero();
    }
  }

  @Test
  void leaderLogsAnErrorAndContinues() {
    var terms = new AtomicInteger();
    Function<Holdfast, WorkerBuilder> failing =
        client ->
            client
                .election(name)
                .worker(
                    "me",
                    term -> {
                      terms.incrementAndGet();
                      throw new SQLException("the database is restarting");
                    });
    try (var logs = new CapturedLog();
        var started = application(context -> declare(context, failing)).run()) {
      eventually().until(() -> terms.get() >= 2);
      assertThat(logs.containing(name + " has failed, and campaigns again")).isNotEmpty();
      assertThat(workers(started)).isOne();
    }
  }

  @Test
  void doesNotWaitForAClusterThatIsDown() {
    Function<Holdfast, WorkerBuilder> job =
        client -> client.job(name).every(Duration.ofHours(1)).worker(run -> {});
    try (var started =
        application(context -> declare(context, job))
            .run(
                "--holdfast.endpoints=http://127.0.0.1:" + Ports.reserve(),
                "--holdfast.timeout=1h")) {
      assertThat(workers(started)).isOne();
    }
  }

  @Test
  void warnsAboutAWorkerThatStartsEarlyAndDoesNotStartItAgain() {
    try (var logs = new CapturedLog();
        ConfigurableApplicationContext started =
            application(
                    context -> {
                      context.registerBean(
                          WorkerBuilder.class, () -> leader(context.getBean(Holdfast.class)));
                      context.registerBean(
                          Worker.class, () -> context.getBean(WorkerBuilder.class).start());
                    })
                .run()) {
      assertThat(workers(started)).isOne();
      assertThat(logs.containing(name + " was started before the application was ready"))
          .hasSize(1);
    }
  }

  @Test
  void warnsAboutDeclarationsThatAreNotBeans() {
    try (var logs = new CapturedLog();
        ConfigurableApplicationContext started =
            application(
                    context -> {
                      declare(context, this::leader);
                      context.registerBean(
                          List.class,
                          () -> List.of(leader(context.getBean(Holdfast.class)).declare()));
                    })
                .run()) {
      assertThat(workers(started)).isOne();
      assertThat(logs.containing("because they are not beans: 1;")).hasSize(1);
    }
  }

  @Test
  void acceptsAClientWithDeepStubs() {
    Holdfast client = Mockito.mock(Holdfast.class, Mockito.RETURNS_DEEP_STUBS);
    try (var started =
        application(
                context -> {
                  context.registerBean(Holdfast.class, () -> client);
                  declare(context, this::leader);
                })
            .run()) {
      assertThat(HealthReport.of(started).isUp()).isTrue();
    }
  }

  @Test
  void neitherCreatesNorStartsDisabledWorkers() {
    try (var started =
        application(
                context ->
                    declare(
                        context,
                        client -> {
                          throw new AssertionError("a mock of the client would fail here");
                        }))
            .properties("holdfast.workers.enabled=false")
            .run()) {
      assertThat(workers(started)).isZero();
    }
  }
}
