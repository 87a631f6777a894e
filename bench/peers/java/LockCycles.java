import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.management.OperatingSystemMXBean;
import holdfast.client.Holdfast;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Measures lock cycles of the Java client and of jetcd, in turns, and prints a JSON row for each.
 * The arguments are Holdfast's URLs, etcd's URLs, the rounds, and the milliseconds of a round and
 * of the warm-up.
 */
public final class LockCycles {
  private static final int MANY_THREADS = 64;

  /** Acquires and releases the lock of one thread. */
  private interface Cycle {
    void run(int thread) throws Exception;
  }

  private record Turn(double perSecond, double cpuUs) {}

  private record Subject(String name, Cycle cycle, List<Turn> one, List<Turn> many) {
    Subject(String name, Cycle cycle) {
      this(name, cycle, new ArrayList<>(), new ArrayList<>());
    }
  }

  public static void main(String[] args) throws Exception {
    int rounds = Integer.parseInt(args[2]);
    long measureMs = Long.parseLong(args[3]);
    long warmUpMs = Long.parseLong(args[4]);
    try (Holdfast hf = Holdfast.builder().endpoints(args[0]).connect();
        Client etcd =
            Client.builder().endpoints(args[1].split(",")).loadBalancerPolicy("round_robin").build()) {
      List<Subject> subjects =
          List.of(
              new Subject("Holdfast, three nodes", i -> hf.lock("bench/" + i).acquire().close()),
              new Subject("jetcd, three etcd nodes", jetcd(etcd)));
      for (Subject subject : subjects) {
        turn(subject.cycle, MANY_THREADS, warmUpMs);
      }
      for (int round = 0; round < rounds; round++) {
        for (Subject subject : subjects) {
          // A system is slower just after it has been idle.
          turn(subject.cycle, MANY_THREADS, measureMs / 2);
          subject.many.add(turn(subject.cycle, MANY_THREADS, measureMs));
          subject.one.add(turn(subject.cycle, 1, measureMs));
        }
      }
      System.out.println(subjects.stream().map(LockCycles::row).toList());
    }
  }

  /** Each thread keeps one lease, which is the cheapest way to use jetcd. */
  private static Cycle jetcd(Client etcd) throws Exception {
    long[] leases = new long[MANY_THREADS];
    for (int i = 0; i < leases.length; i++) {
      leases[i] = etcd.getLeaseClient().grant(86_400).get().getID();
    }
    return i -> {
      ByteSequence name = ByteSequence.from("bench/" + i, UTF_8);
      ByteSequence key = etcd.getLockClient().lock(name, leases[i]).get().getKey();
      etcd.getLockClient().unlock(key).get();
    };
  }

  private static Turn turn(Cycle cycle, int threads, long ms) throws Exception {
    var process = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    long cpuNs = process.getProcessCpuTime();
    long startNs = System.nanoTime();
    List<Callable<Long>> loops = new ArrayList<>();
    for (int i = 0; i < threads; i++) {
      int thread = i;
      loops.add(
          () -> {
            long count = 0;
            for (; System.nanoTime() - startNs < ms * 1_000_000; count++) {
              cycle.run(thread);
            }
            return count;
          });
    }
    ExecutorService pool = Executors.newFixedThreadPool(threads);
    long cycles = 0;
    try {
      for (Future<Long> loop : pool.invokeAll(loops)) {
        cycles += loop.get();
      }
    } finally {
      pool.shutdown();
    }
    double seconds = (System.nanoTime() - startNs) / 1e9;
    return new Turn(cycles / seconds, (process.getProcessCpuTime() - cpuNs) / 1e3 / cycles);
  }

  private static String row(Subject subject) {
    Turn many = median(subject.many);
    return String.format(
        Locale.ROOT,
        "{\"client\":\"%s\",\"oneThread\":%.0f,\"manyThreads\":%.0f,\"cpuUs\":%.0f}",
        subject.name,
        median(subject.one).perSecond,
        many.perSecond,
        many.cpuUs);
  }

  private static Turn median(List<Turn> turns) {
    List<Turn> sorted = turns.stream().sorted(Comparator.comparing(Turn::perSecond)).toList();
    return sorted.get(sorted.size() / 2);
  }
}
