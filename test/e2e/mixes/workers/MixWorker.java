import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.client.DistributedLock.LockAction;
import holdfast.client.Holdfast;
import holdfast.client.Leadership;
import holdfast.client.PushOption;
import holdfast.client.WriteOption;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;

/** The Java client's worker. ../README.md describes the protocol. */
final class MixWorker {
  public static void main(String[] args) {
    Duration ttl = Duration.ofSeconds(Long.parseLong(System.getenv("MIX_TTL_SECONDS")));
    Holdfast hf =
        Holdfast.builder()
            .endpoints(args[0])
            .owner(System.getenv("MIX_OWNER"))
            .ttl(ttl)
            .timeout(ttl)
            .margin(Duration.ofSeconds(2))
            .connect();
    if (List.of(System.getenv("MIX_PROGRAMS").split(",")).contains("queue")) {
      hf.queue("mails").worker(item -> report(item.value())).concurrency(4).ttl(ttl).start();
    }
    System.out.println("ready");
    new BufferedReader(new InputStreamReader(System.in, UTF_8))
        .lines()
        .forEach(line -> new Thread(() -> respond(hf, line.split(" "))).start());
    hf.close();
    System.exit(0);
  }

  private static void report(Object value) {
    System.out.println("event item/" + value.toString().split(" ", 2)[0]);
  }

  private static void respond(Holdfast hf, String[] request) {
    String id = request[0];
    try {
      step(hf, request[1], request[2], id + " " + "x".repeat(Integer.parseInt(request[3])));
      System.out.println("done " + id);
    } catch (InterruptedException | RuntimeException e) {
      System.out.println("failed " + id + " " + e);
    }
  }

  private static void step(Holdfast hf, String program, String key, String value)
      throws InterruptedException {
    LockAction<RuntimeException> write =
        held -> hf.kv().put("doc/" + key, value, WriteOption.heldBy(held));
    switch (program) {
      case "lock" -> hf.lock("lock-" + key).run(write);
      case "nested" -> hf.lock("outer-" + key).run(outer -> hf.lock("inner").run(write));
      case "semaphore" -> hf.semaphore("pool", 3).run(write);
      case "election" -> {
        try (Leadership term = hf.election("leader-" + key).campaign(value)) {
          hf.kv().put("doc/" + key, value, WriteOption.heldBy(term));
        }
      }
      case "queue" -> hf.queue("mails").push(value, PushOption.group(key));
      default -> throw new IllegalArgumentException("there is no program " + program);
    }
  }
}
