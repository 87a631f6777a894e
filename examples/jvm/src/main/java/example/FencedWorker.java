package example;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Lease;
import io.etcd.jetcd.common.exception.ErrorCode;
import io.etcd.jetcd.common.exception.EtcdException;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.support.Observers;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;

/** Waits for the lock jobs/42, and then performs 20 steps that count only while it is held. */
public final class FencedWorker {
  public static void main(String[] args) throws Exception {
    try (Client client = Cluster.connect()) {
      work(client);
    }
  }

  private static void work(Client client) throws Exception {
    KV kv = client.getKVClient();
    Lease leases = client.getLeaseClient();
    Thread worker = Thread.currentThread();
    var onLoss = Observers.<LeaseKeepAliveResponse>builder()
        .onCompleted(worker::interrupt) // No renewal was confirmed in time.
        .onError(error -> {
          // The lease has expired or was revoked. After other errors, jetcd reconnects.
          if (error instanceof EtcdException e && e.getErrorCode() == ErrorCode.NOT_FOUND) {
            worker.interrupt();
          }
        })
        .build();
    long lease = retry(() -> leases.grant(30)).getID();
    try (var renewal = leases.keepAlive(lease, onLoss)) {
      ByteSequence key = retry(() -> client.getLockClient().lock(bytes("jobs/42"), lease)).getKey();
      var entry = retry(() -> kv.get(key)).getKvs().stream().findFirst();
      long token = entry.orElseThrow(FencedWorker::lost).getCreateRevision();
      Cmp isHeld = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.createRevision(token));
      for (int step = 1; step <= 20; step++) {
        Op write = Op.put(bytes("state/42"), bytes("step " + step), PutOption.DEFAULT);
        if (!retry(() -> kv.txn().If(isHeld).Then(write).commit()).isSucceeded()) throw lost();
        System.out.println("step " + step + " with token " + token);
        Thread.sleep(1_000);
      }
    } catch (InterruptedException interrupted) {
      throw lost();
    } finally {
      // Revoking the lease releases the lock. If that fails, the lease expires on its own.
      leases.revoke(lease).exceptionally(error -> null).join();
    }
  }

  /** Retries a call during an election. The call must be safe to apply twice. */
  private static <T> T retry(Supplier<CompletableFuture<T>> call) throws Exception {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.get().get();
      } catch (ExecutionException error) {
        boolean isUnavailable = Status.fromThrowable(error).getCode() == Status.Code.UNAVAILABLE;
        if (!isUnavailable || attempt == 30) throw error;
        Thread.sleep(500);
      }
    }
  }

  private static IllegalStateException lost() {
    return new IllegalStateException("the lock was lost");
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }
}
