import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.client.Holdfast;
import holdfast.client.Job;
import holdfast.client.PushOption;
import holdfast.client.WorkQueue;
import holdfast.client.WorkerBuilder;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;

/** The Java worker of `languages`. It does the same as worker.ts. */
final class JavaWorker {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static OutputStream file;

  public static void main(String[] args) throws IOException, InterruptedException {
    file = new FileOutputStream(args[1], true);
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> abort(error));
    Holdfast hf =
        Holdfast.builder().endpoints(args[0]).ttl(MINUTE).timeout(MINUTE).owner("java").connect();
    WorkQueue<Object> queue = hf.queue("items");
    start(queue.worker(item -> work("item", (Long) item.value(), item.token(), 10)).ttl(MINUTE));
    Job job = hf.job("job").cron("* * * * * *").overlap(Job.Overlap.WAIT);
    start(job.worker(run -> work("run", run.scheduledAt().toEpochMilli(), run.token(), 300)));
    new Thread(() -> lead(hf)).start();
    while (true) {
      hf.lock(args[2])
          .run(
              held -> {
                queue.push(held.token(), PushOption.group("all"));
                work("lock", held.token(), held.token(), 30);
              });
    }
  }

  private static void lead(Holdfast hf) {
    try {
      while (true) {
        hf.election("leader")
            .worker("java", term -> work("term", term.token(), term.token(), 200))
            .start()
            .await();
      }
    } catch (InterruptedException e) {
      abort(e);
    }
  }

  private static void start(WorkerBuilder worker) {
    worker.onError(JavaWorker::abort).start();
  }

  private static void work(String kind, long id, long token, long workMs)
      throws IOException, InterruptedException {
    String rest = " " + kind + " " + id + " " + token + " java\n";
    file.write(("begin" + rest).getBytes(UTF_8));
    Thread.sleep(workMs);
    file.write(("end" + rest).getBytes(UTF_8));
  }

  private static void abort(Throwable error) {
    error.printStackTrace();
    System.exit(1);
  }
}
