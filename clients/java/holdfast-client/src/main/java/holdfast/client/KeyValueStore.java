package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The cluster's keys. Use {@link Holdfast#call} for other ranges, and for transactions. */
public final class KeyValueStore {
  private final Core core;
  private final Transport transport;

  KeyValueStore(Core core) {
    this.core = core;
    this.transport = core.transport;
  }

  /** Reads a key. The result includes every write that has completed. */
  public Optional<KeyValue> get(String key) {
    return read(Fields.of("key", key));
  }

  /**
   * Reads a key as it was at a revision.
   *
   * @throws HoldfastException with the code {@code HISTORY_GONE} if the revision is no longer in
   *     the history
   */
  public Optional<KeyValue> get(String key, long revision) {
    return read(Fields.of("key", key).with("revision", revision));
  }

  private Optional<KeyValue> read(Fields params) {
    try {
      return Optional.of(KeyValue.from(transport.call("kv.get", params)));
    } catch (HoldfastException e) {
      if (e.is("NO_SUCH_KEY")) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** Writes a key, and returns its new revision. */
  public long put(String key, String value, WriteOption... options) {
    return put(key, value.getBytes(UTF_8), options);
  }

  /** Writes a key, and returns its new revision. */
  public long put(String key, byte[] value, WriteOption... options) {
    return write("kv.put", Fields.of("key", key).withBytes("value", value), options)
        .number("revision");
  }

  /** Deletes a key, and returns whether it existed. */
  public boolean delete(String key, WriteOption... options) {
    return write("kv.delete", Fields.of("key", key), options).number("deleted") > 0;
  }

  /** Like {@link #append(String, byte[], WriteOption...)}, for a text. */
  public String append(String prefix, String value, WriteOption... options) {
    return append(prefix, value.getBytes(UTF_8), options);
  }

  /**
   * Creates a sequenced key, and returns that key. It consists of the prefix, a slash and its
   * revision as 20 digits, so it sorts after all earlier ones. The options can be {@code
   * expireAfter} and {@code heldBy}.
   */
  public String append(String prefix, byte[] value, WriteOption... options) {
    return write("kv.append", Fields.of("prefix", prefix).withBytes("value", value), options)
        .text("key");
  }

  /**
   * Reads all keys that begin with the prefix into memory, as they were at one revision.
   *
   * @throws HoldfastException with the code {@code HISTORY_GONE} if that revision leaves the
   *     history while a long listing is being read
   */
  public KeyListing list(String prefix) {
    Fields span = Fields.of("prefix", prefix);
    Fields page = transport.call("kv.range", span);
    long revision = page.number("revision");
    List<Fields> records = new ArrayList<>(page.objects("records"));
    while (page.flag("more")) {
      byte[] after = records.get(records.size() - 1).bytes("key");
      page = transport.call("kv.range", span.with("revision", revision).withBytes("after", after));
      records.addAll(page.objects("records"));
    }
    return new KeyListing(records.stream().map(KeyValue::from).toList(), revision);
  }

  /** Watches a key. The watch reports every change that is made after this method has returned. */
  public Watch<KeyChange> watch(String key) {
    return start(Fields.of("key", key), 0);
  }

  /** Watches a key, beginning with the changes of {@code fromRevision}, which is at least 1. */
  public Watch<KeyChange> watch(String key, long fromRevision) {
    return start(Fields.of("key", key), checked(fromRevision));
  }

  /** Like {@link #watch(String)}, for all keys that begin with the prefix. */
  public Watch<KeyChange> watchPrefix(String prefix) {
    return start(Fields.of("prefix", prefix), 0);
  }

  /**
   * Like {@link #watch(String, long)}, for all keys that begin with the prefix. To continue after
   * {@link #list}, pass the listing's revision plus 1.
   */
  public Watch<KeyChange> watchPrefix(String prefix, long fromRevision) {
    return start(Fields.of("prefix", prefix), checked(fromRevision));
  }

  /** The protocol takes 0 as the current revision, which would silently skip the history. */
  private static long checked(long fromRevision) {
    if (fromRevision < 1) {
      throw new IllegalArgumentException("the revision must be at least 1, but is " + fromRevision);
    }
    return fromRevision;
  }

  private Watch<KeyChange> start(Fields span, long from) {
    return Watch.start(
        core,
        Subscription.toKeys(transport, span, from),
        event -> event.objects("changes").stream().map(KeyChange::new).toList());
  }

  private Fields write(String operation, Fields params, WriteOption... options) {
    String lease = null;
    for (WriteOption option : options) {
      lease = option.lease == null ? lease : option.lease;
      params = params.plus(option.fields);
    }
    return transport.callOn(lease, operation, params, 0);
  }
}
