package holdfast.client;

import static java.util.Objects.requireNonNull;

import java.time.Duration;
import java.util.Map;

/**
 * A condition or setting of a write. An unmet condition on the key throws {@link
 * ConditionFailedException}, and an unmet {@code heldBy} throws {@link LockLostException}.
 */
public final class WriteOption {
  final Fields fields;

  /** The lease of the hold on which the write depends, or null. */
  final String lease;

  private WriteOption(Fields fields) {
    this(fields, null);
  }

  private WriteOption(Fields fields, Hold hold) {
    this.fields = fields;
    this.lease = BaseHold.leaseOf(hold);
  }

  /** Writes only while the lock or leadership is held. */
  public static WriteOption heldBy(Held held) {
    requireNonNull(held, "heldBy");
    return new WriteOption(Fields.of("heldBy", Map.of("key", held.key())), held);
  }

  /** Writes only while the run is claimed. */
  public static WriteOption heldBy(Run run) {
    requireNonNull(run, "heldBy");
    return new WriteOption(Fields.of("heldBy", Map.of("key", run.key())), run);
  }

  /** Writes only while the item is claimed. */
  public static WriteOption heldBy(Item<?> item) {
    requireNonNull(item, "heldBy");
    return new WriteOption(
        Fields.of("heldBy", Map.of("queue", item.queue(), "token", item.token())), item);
  }

  /** Writes only if the key does not exist. */
  public static WriteOption ifAbsent() {
    return new WriteOption(Fields.of("prevExist", false));
  }

  /** Writes only if the key exists. */
  public static WriteOption ifPresent() {
    return new WriteOption(Fields.of("prevExist", true));
  }

  /** Writes only if the key's last change has this revision. Zero means that it does not exist. */
  public static WriteOption ifRevision(long modRevision) {
    return new WriteOption(Fields.of("prevRevision", modRevision));
  }

  /** Writes only if the key has this value. */
  public static WriteOption ifValue(String value) {
    return new WriteOption(Fields.of("prevValue", value));
  }

  /**
   * Makes a put keep the key's current expiry, which a put otherwise removes. The put fails with
   * the code {@code NO_SUCH_KEY} if the key does not exist.
   */
  public static WriteOption keepLease() {
    return new WriteOption(Fields.of("keepLease", true));
  }

  /** Makes the cluster delete the written key after this time, which is at least a second. */
  public static WriteOption expireAfter(Duration ttl) {
    return new WriteOption(Fields.of("ttlMs", Clock.millis("the TTL", ttl)));
  }
}
