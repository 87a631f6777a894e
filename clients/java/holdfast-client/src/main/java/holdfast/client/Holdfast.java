package holdfast.client;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A client of a Holdfast cluster. It is thread-safe, so share one instance in a process.
 *
 * <p>Every call is retried on the other nodes until its timeout, and a write takes effect at most
 * once. Waits for a lock throw {@link InterruptedException}. Other calls on an interrupted thread
 * throw {@link HoldfastException} with the code {@code CANCELLED}, and keep the interrupt.
 */
public final class Holdfast implements AutoCloseable {
  private static final Pattern OPERATION = Pattern.compile("[a-z]+\\.[a-z]+");
  static final Set<String> STREAMS = Call.STREAMS;

  /** These operations wait without {@code waitMs}. A repeated request continues the same wait. */
  private static final Set<String> BLOCKING = Set.of("lock.break", "lock.wait");

  private final Core core;

  Holdfast(Core core) {
    this.core = core;
  }

  /**
   * Returns a client that is configured by the {@code HOLDFAST_*} variables. It connects when it is
   * first used, so the cluster need not be running yet.
   */
  public static Holdfast connect() {
    return builder().connect();
  }

  /** Returns a builder, whose settings take precedence over the variables. */
  public static HoldfastBuilder builder() {
    return builder(System.getenv());
  }

  /** Like {@link #builder()}, but reads the variables from a map instead of the environment. */
  public static HoldfastBuilder builder(Map<String, String> variables) {
    return new HoldfastBuilder(variables);
  }

  /** Returns the lock that has one holder at a time. It is the write side of a shared lock. */
  public DistributedLock lock(String name) {
    return new DistributedLock(core, Fields.of("name", name));
  }

  /** Returns the read side of a lock, which any number of readers can hold together. */
  public DistributedLock sharedLock(String name) {
    return new DistributedLock(core, Fields.of("name", name).with("mode", "shared"));
  }

  /** Returns a lock that has up to {@code permits} holders. Its tokens do not fence. */
  public DistributedLock semaphore(String name, int permits) {
    return new DistributedLock(core, Fields.of("name", name).with("permits", permits));
  }

  /** Returns the election with this name. */
  public Election election(String name) {
    return new Election(core, name);
  }

  /** Returns the queue with this name, whose values are {@linkplain Codec#json JSON}. */
  public WorkQueue<Object> queue(String name) {
    return queue(name, Codec.json());
  }

  /** Returns the queue with this name. */
  public <T> WorkQueue<T> queue(String name, Codec<T> codec) {
    return new WorkQueue<>(core, name, codec);
  }

  /** Returns the job with this name, which still needs a schedule. */
  public Job job(String name) {
    return new Job(core, Fields.of("job", name), Fields.NONE);
  }

  /** Returns the sequence with this name. */
  public Sequence sequence(String name) {
    return new Sequence(core.transport, name);
  }

  /** Returns the key-value store. */
  public KeyValueStore kv() {
    return new KeyValueStore(core);
  }

  /** Returns the namespace that the endpoints select, such as {@code staging/billing}. */
  public Optional<String> namespace() {
    return Optional.of(core.settings.namespace()).filter(name -> !name.isEmpty());
  }

  /**
   * Deletes everything in the client's namespace, including sequences and settings. The deletion
   * proceeds in pages, and is not atomic. After a failure, call this method again to finish it.
   *
   * @return the number of deleted objects of each kind, such as {@code keys} and {@code queues}
   * @throws HoldfastException with the code {@code NAMESPACE_IN_USE} if a lock is held or work is
   *     running in the namespace, or {@code INVALID_PARAMETER} if the client has no namespace
   */
  public Map<String, Long> clearNamespace() {
    return Clearing.run(core.transport, Fields.NONE);
  }

  /** Like {@link #clearNamespace}, but also removes held locks and running work. */
  public Map<String, Long> forceClearNamespace() {
    return Clearing.run(core.transport, Fields.of("force", true));
  }

  /**
   * Calls any operation of the protocol except a stream, such as {@code queue.configure}. The
   * parameters and the result consist of maps, lists, strings, numbers and booleans. Integers in
   * the result are {@code Long}. The client does not renew what such a call acquires.
   */
  public Map<String, Object> call(String operation, Map<String, ?> params) {
    if (!OPERATION.matcher(operation).matches() || STREAMS.contains(operation)) {
      throw new IllegalArgumentException(
          "\"" + operation + "\" is a stream, or not a name such as \"lock.inspect\"");
    }
    var fields = new Fields(new LinkedHashMap<>(params));
    long waitMs = fields.has("pollMs") ? fields.number("pollMs") : fields.number("waitMs");
    boolean isUnlimited =
        waitMs < 0
            || (BLOCKING.contains(operation) && !fields.has("waitMs") && !fields.flag("force"));
    return core.transport.call(operation, fields, isUnlimited ? Clock.NEVER : waitMs).map();
  }

  /**
   * Checks that the cluster has a quorum and accepts the client's credentials. The check needs no
   * permission.
   *
   * @throws HoldfastException if the cluster rejects the client, or does not respond in time
   */
  public void ping(Duration timeout) {
    long timeoutMs = Clock.millis("the timeout", timeout);
    // A frozen node must leave time for the other nodes.
    try (var call =
        new Call(core.transport, "auth.status", Math.min(Call.PATIENCE_MS, timeoutMs / 3))) {
      try {
        call.send(Fields.NONE, 0, Clock.now() + timeoutMs);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw call.failure("CANCELLED", "the thread was interrupted", e);
      }
    }
  }

  /**
   * Returns the health of the running workers, and of the workers that an error has stopped. A
   * stopped worker is listed until it is closed, or another worker starts for the same work.
   */
  public List<WorkerStatus> workers() {
    return core.workerList.statuses();
  }

  /** Returns how many {@link DeclaredWorker}s of this client have never been started. */
  public int unstartedDeclarations() {
    return core.workerList.unstartedCount();
  }

  /**
   * Stops all workers, and waits for them. Handlers that are still running after the given time are
   * told to stop, and get a margin to do so. The client stays usable.
   */
  public void drain(Duration time) {
    core.drain(time);
  }

  /**
   * Ends all waits, tells all work to stop, waits up to a margin for it, and releases everything.
   * To let handlers finish first, call {@link #drain}. The client installs no shutdown hook.
   */
  @Override
  public void close() {
    core.close();
  }
}
