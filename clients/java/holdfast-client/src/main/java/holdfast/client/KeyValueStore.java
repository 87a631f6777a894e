package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Optional;

/** The cluster's keys. Use {@link Holdfast#call} for ranges and transactions. */
public final class KeyValueStore {
  private final Transport transport;

  KeyValueStore(Transport transport) {
    this.transport = transport;
  }

  /** Reads a key. The result includes every write that has completed. */
  public Optional<KeyValue> get(String key) {
    try {
      return Optional.of(KeyValue.from(transport.call("kv.get", Fields.of("key", key))));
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

  private Fields write(String operation, Fields params, WriteOption... options) {
    String lease = null;
    for (WriteOption option : options) {
      lease = option.lease == null ? lease : option.lease;
      params = params.plus(option.fields);
    }
    return transport.callOn(lease, operation, params, 0);
  }
}
