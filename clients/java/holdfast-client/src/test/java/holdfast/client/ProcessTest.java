package holdfast.client;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs programs that need a JVM of their own. */
class ProcessTest extends ClientFixture {
  private String run(Path java, Class<?> program) {
    List<String> command =
        List.of(
            java.toString(),
            "-XX:ActiveProcessorCount=4",
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-Xmx32m",
            "-cp",
            System.getProperty("java.class.path"),
            program.getName(),
            name);
    return Programs.run(Programs.builder(command, cluster().environment())).orThrow();
  }

  @Test
  void closingLeavesNoThreadsOrSocketsAndAnOpenClientLetsTheJvmExit() {
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    assertThat(run(java, Leftovers.class)).isEqualTo("threads [], sockets 0");
  }

  @Test
  void locksAreRenewedAndLossesReportedWhileTheCommonPoolAndAllCarriersAreBusy() {
    assertThat(run(Programs.java25(), BusyPools.class)).isEqualTo("renewed true, lost BROKEN");
  }

  @Test
  void locksAreRenewedAndLossesReportedAfterAnOutOfMemoryError() {
    Path java = Path.of(System.getProperty("java.home"), "bin", "java");
    assertThat(run(java, FullHeap.class)).isEqualTo("renewed, lost EXPIRED");
  }

  @Test
  void handlersAndListenersGetTheApplicationsClassLoader() {
    assertThat(run(Programs.java25(), OwnLoader.class))
        .isEqualTo("handler own, error listener own, loss listener own");
  }

  static final class OwnLoader {
    private OwnLoader() {}

    public static void main(String[] arguments) throws Exception {
      Thread.currentThread().setContextClassLoader(new ClassLoader("own", null) {});
      var handler = new CompletableFuture<String>();
      var errorListener = new CompletableFuture<String>();
      var lossListener = new CompletableFuture<String>();
      try (Holdfast hf = Holdfast.connect()) {
        hf.queue(arguments[0]).push("a");
        hf.queue(arguments[0])
            .worker(
                item -> {
                  handler.complete(loader());
                  throw new IOException();
                })
            .onError(error -> errorListener.complete(loader()))
            .start();
        Held held = hf.lock(arguments[0]).acquire();
        held.onLost(loss -> lossListener.complete(loader()));
        held.holdAtMost(ofMillis(1));
        System.out.printf(
            "handler %s, error listener %s, loss listener %s%n",
            handler.get(), errorListener.get(), lossListener.get());
      }
    }

    private static String loader() {
      return Thread.currentThread().getContextClassLoader().getName();
    }
  }

  static final class FullHeap {
    private static Object[] ballast;

    private FullHeap() {}

    public static void main(String[] arguments) throws Exception {
      Held held = Holdfast.builder().ttl(ofSeconds(60)).connect().lock(arguments[0]).acquire();
      CompletableFuture<Loss> loss = lossOf(held);
      renewNow(held);
      // The timer and the renewer both wake up at least once a second.
      long untilNanos = System.nanoTime() + 1_500_000_000;
      for (int size = 4096; System.nanoTime() < untilNanos; ) {
        try {
          var next = new Object[size];
          next[0] = ballast;
          ballast = next;
        } catch (OutOfMemoryError e) {
          size = size / 8 + 1;
        }
      }
      ballast = null;
      renewNow(held);
      held.holdAtMost(ofMillis(100));
      System.out.println("renewed, lost " + loss.get(60, SECONDS).reason());
    }
  }

  static final class Leftovers {
    private Leftovers() {}

    public static void main(String[] arguments) throws Exception {
      // The JDK keeps a socket of its own after the first use of a channel.
      Holdfast first = Holdfast.connect();
      first.kv().get(arguments[0]);
      first.close();
      long before = sockets();

      try (Holdfast hf = Holdfast.connect()) {
        DistributedLock lock = hf.lock(arguments[0]);
        lock.acquire();
        lock.tryAcquire(ofMillis(10));
      }
      long untilMs = Clock.now() + 5000;
      for (Thread thread : threads()) {
        thread.join(Math.max(1, untilMs - Clock.now()));
      }
      System.out.println("threads " + threads() + ", sockets " + Math.max(0, sockets() - before));
      Holdfast.connect().lock(arguments[0]).acquire();
    }

    private static List<Thread> threads() {
      return Thread.getAllStackTraces().keySet().stream()
          .filter(thread -> thread.getName().startsWith("holdfast"))
          .toList();
    }

    private static long sockets() throws IOException {
      try (Stream<Path> files = Files.list(Path.of("/dev/fd"))) {
        return files.filter(Leftovers::isSocket).count();
      }
    }

    /** The JVM's own threads briefly open files, so a listed descriptor may already be closed. */
    private static boolean isSocket(Path descriptor) {
      try {
        return Files.readAttributes(descriptor, BasicFileAttributes.class).isOther();
      } catch (IOException e) {
        return false;
      }
    }
  }

  static final class BusyPools {
    private BusyPools() {}

    public static void main(String[] arguments) throws Exception {
      var virtual =
          (ExecutorService)
              Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
      Holdfast hf = virtual.submit(() -> Holdfast.builder().ttl(ofSeconds(9)).connect()).get();
      Held held = virtual.submit(hf.lock(arguments[0])::acquire).get();

      var occupied = new CountDownLatch(4 + ForkJoinPool.getCommonPoolParallelism());
      for (int i = 0; i < 4; i++) {
        virtual.execute(() -> occupy(occupied));
        ForkJoinPool.commonPool().execute(() -> occupy(occupied));
      }
      await(occupied);
      Future<?> starved = virtual.submit(() -> {});
      Lease lease = ((Grant) held).state.lease;
      long before = lease.expiresAtMs();
      eventually().until(() -> lease.expiresAtMs() > before);
      boolean isHeld = held.isHeld();
      hf.call("lock.break", Map.of("key", held.key(), "force", true));
      System.out.println("renewed " + isHeld + ", lost " + awaitLoss(held).reason());
      // A new client needs a lookup and new connections, as a reconnect does.
      String byName = System.getenv("HOLDFAST_ENDPOINTS").replace("127.0.0.1", "localhost");
      renewNow(Holdfast.builder().endpoints(byName).connect().lock(arguments[0]).acquire());
      assertThat(starved).as("a virtual thread without a carrier").isNotDone();
    }

    /** Occupies the thread like a computation, but without using CPU time. */
    private static void occupy(CountDownLatch occupied) {
      occupied.countDown();
      Endless.initialize();
    }
  }

  /** A virtual thread keeps its carrier while it runs or waits for a class's initializer. */
  private static final class Endless {
    static {
      new Semaphore(0).acquireUninterruptibly();
    }

    static void initialize() {}
  }
}
