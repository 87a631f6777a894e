package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;

/**
 * A write that {@link Item#ackWith} applies together with the acknowledgement. {@link
 * WorkQueue#pushStep} creates a push. Steps with the same content are equal, so a test can compare
 * them.
 */
public final class AckStep {
  final Fields fields;

  /** The namespace of the client that has created the step, or null if no client has. */
  private final String namespace;

  AckStep(String kind, Fields params) {
    this(kind, params, null);
  }

  AckStep(String kind, Fields params, String namespace) {
    this.fields = Fields.of(kind, params.map());
    this.namespace = namespace;
  }

  /** The cluster would apply the step to the queue of the same name in the item's namespace. */
  void checkNamespace(String ofItem) {
    if (namespace != null && !namespace.equals(ofItem)) {
      throw new IllegalArgumentException(
          "ackWith cannot push to the queue "
              + fields.object("push").text("name")
              + " of another namespace; get the queue from the worker's client");
    }
  }

  /** Writes a key. An acknowledgement may write each key only once. */
  public static AckStep put(String key, String value) {
    return put(key, value.getBytes(UTF_8));
  }

  /** Writes a key. An acknowledgement may write each key only once. */
  public static AckStep put(String key, byte[] value) {
    return new AckStep("put", entry(key, value));
  }

  /** Writes a key that the cluster deletes after {@code ttl}, which is at least a second. */
  public static AckStep put(String key, String value, Duration ttl) {
    return put(key, value.getBytes(UTF_8), ttl);
  }

  /** Writes a key that the cluster deletes after {@code ttl}, which is at least a second. */
  public static AckStep put(String key, byte[] value, Duration ttl) {
    return new AckStep("put", entry(key, value).with("ttlMs", Clock.millis("the TTL", ttl)));
  }

  /** Deletes a key if it exists. */
  public static AckStep delete(String key) {
    return new AckStep("delete", Fields.of("key", key));
  }

  private static Fields entry(String key, byte[] value) {
    return Fields.of("key", key).withBytes("value", value);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof AckStep step && fields.equals(step.fields);
  }

  @Override
  public int hashCode() {
    return fields.hashCode();
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
