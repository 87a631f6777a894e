package holdfast.client;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A queue whose items are retried until a worker acknowledges them. The first push creates it.
 *
 * @param <T> the type of the values
 */
public final class WorkQueue<T> {
  /**
   * The result of a push.
   *
   * @param id the item's ID
   * @param isDuplicate whether an earlier item had the same dedupe key, so that nothing was added
   */
  public record Pushed(long id, boolean isDuplicate) {}

  /**
   * The result of cancelling by key.
   *
   * @param outcome what happened to the key's item
   * @param id the item's ID, or 0 if no item holds the key
   */
  public record Cancellation(Outcome outcome, long id) {
    /** What happened to the key's item. */
    public enum Outcome {
      /** A waiting or dead item was deleted. */
      CANCELLED,
      /** The item is claimed, and was spared. */
      RUNNING,
      /** A claimed item was deleted, and its handler is told to stop. */
      INTERRUPTED,
      /** No item holds the key. */
      NOT_FOUND
    }
  }

  private final Core core;
  private final String name;
  private final Codec<T> codec;
  private final QueueCalls calls;
  private final QueueContents contents;

  WorkQueue(Core core, String name, Codec<T> codec) {
    this.core = core;
    this.name = Objects.requireNonNull(name);
    this.codec = Objects.requireNonNull(codec);
    this.calls = new QueueCalls(core, name);
    this.contents = new QueueContents(calls);
  }

  /** Adds an item. Items keep the order of pushes that have returned one after the other. */
  public Pushed push(T value, PushOption... options) {
    return pushed(calls.call("queue.push", PushEntry.of(value, options).encode(codec)));
  }

  /** Adds up to 1,000 items atomically, and returns their results in the same order. */
  public List<Pushed> pushAll(List<? extends PushEntry<? extends T>> entries) {
    if (entries.isEmpty()) {
      return List.of();
    }
    var items = entries.stream().map(entry -> entry.encode(codec).map()).toList();
    return calls.call("queue.push", Fields.of("items", items)).objects("items").stream()
        .map(WorkQueue::pushed)
        .toList();
  }

  /** Returns a step that adds an item as part of {@link Item#ackWith} in the same namespace. */
  public AckStep pushStep(T value, PushOption... options) {
    Fields push = PushEntry.of(value, options).encode(codec).with("name", name);
    return new AckStep("push", push, core.settings.namespace());
  }

  private static Pushed pushed(Fields response) {
    return new Pushed(response.number("id"), response.flag("duplicate"));
  }

  /** Prepares a worker that calls the handler for each item. */
  public WorkerBuilder worker(Handler<Item<T>> handler) {
    Objects.requireNonNull(handler);
    return WorkerBuilder.forQueue(
        core, settings -> new QueueWorker<>(core, name, codec, handler, settings));
  }

  /**
   * Changes the settings that the customizer sets, for all producers and workers, as in {@code
   * configure(settings -> settings.maxAttempts(5))}.
   */
  public void configure(Consumer<QueueSettingsSpec> settings) {
    calls.call("queue.configure", new QueueSettingsSpec().collect(settings));
  }

  /**
   * Stops new claims on all workers. Pushes and running handlers continue. The reason is shown to
   * operators, and may be empty.
   */
  public void pause(String reason) {
    calls.call("queue.configure", calls.because(reason).with("paused", true));
  }

  /** Allows claims again after {@link #pause}. */
  public void resume() {
    calls.call("queue.configure", Fields.of("paused", false));
  }

  /** Returns the settings and counts. An unused queue has the default settings. */
  public QueueInspection inspect() {
    return new QueueInspection(calls.call("queue.inspect", Fields.NONE));
  }

  /** Returns the calls that configure, limit, pause and list this queue's tenants. */
  public QueueTenants tenants() {
    return new QueueTenants(calls);
  }

  /** Lists the selected items, by default oldest first. The stream fetches them page by page. */
  public Stream<ListedItem<T>> items(ItemSelection selection) {
    return contents.items(selection).map(fields -> new ListedItem<>(fields, codec));
  }

  /**
   * Retries the selected dead items, and returns their number. This also ends the delay of items
   * that are selected by ID, by key or with {@link ItemSelection#delayed}. Permissions and failures
   * are as for {@link #purge}.
   */
  public int requeue(ItemSelection selection) {
    return contents.requeue(selection);
  }

  /**
   * Deletes the selected items and returns their number, which is 0 if they are already gone. The
   * reason is recorded in the audit log, and may be empty.
   *
   * <p>The caller needs the permission {@code write}, and also {@code read} unless it selects only
   * by ID or with {@link ItemSelection#waiting}. The items are deleted in batches, so an exception
   * describes only the last batch.
   */
  public int purge(ItemSelection selection, String reason) {
    return contents.purge(selection, reason);
  }

  /**
   * Returns the item that holds a dedupe key, without claiming it. An item holds a key with a mode,
   * such as {@link PushOption#dedupeLatest}, even while it is claimed or dead.
   */
  public Optional<ListedItem<T>> find(String key) {
    return contents.find(key).map(fields -> new ListedItem<>(fields, codec));
  }

  /** Returns the item with this ID, without claiming it, unless it is done or deleted. */
  public Optional<ListedItem<T>> get(long id) {
    return contents.get(id).map(fields -> new ListedItem<>(fields, codec));
  }

  /**
   * Atomically deletes the item that holds a dedupe key, unless the item is running. With {@link
   * PushOption#dedupeLatest}, a running item is not retried. The caller needs the permission {@code
   * write}.
   */
  public Cancellation cancel(String key) {
    return cancel(key, false);
  }

  private Cancellation cancel(String key, boolean includeRunning) {
    Fields response =
        calls.call(
            "queue.cancel", Fields.of("dedupeKey", key).with("includeRunning", includeRunning));
    String outcome =
        response.text("outcome").replace("notFound", "not_found").toUpperCase(Locale.ROOT);
    return new Cancellation(Cancellation.Outcome.valueOf(outcome), response.number("id"));
  }

  /**
   * Like {@link #cancel(String)}, but also deletes a running item, and tells its handler to stop.
   */
  public Cancellation cancelIncludingRunning(String key) {
    return cancel(key, true);
  }
}
