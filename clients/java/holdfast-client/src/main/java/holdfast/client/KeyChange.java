package holdfast.client;

import java.util.Optional;

/** A write or a deletion of a key. */
public final class KeyChange {
  private final KeyValue record;
  private final boolean isDeletion;

  KeyChange(Fields change) {
    this.record = KeyValue.from(change);
    this.isDeletion = change.text("kind").equals("delete");
  }

  /** Returns the key, decoded as UTF-8. */
  public String key() {
    return record.key();
  }

  /** Returns the revision of the change. The changes of one transaction share a revision. */
  public long revision() {
    return record.modRevision();
  }

  /** Returns the key with its new value, or an empty result if it was deleted or has expired. */
  public Optional<KeyValue> current() {
    return isDeletion ? Optional.empty() : Optional.of(record);
  }

  @Override
  public String toString() {
    return (isDeletion ? "delete " : "put ") + record;
  }
}
