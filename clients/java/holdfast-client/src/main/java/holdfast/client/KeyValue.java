package holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

/** A key with its value, as it was at one moment. */
public final class KeyValue {
  private final Fields fields;

  private KeyValue(Fields fields) {
    this.fields = fields;
  }

  static KeyValue from(Fields fields) {
    return new KeyValue(fields);
  }

  /** Returns the key, decoded as UTF-8. */
  public String key() {
    return fields.has("key") ? fields.text("key") : new String(fields.bytes("key"), UTF_8);
  }

  /** Returns the value, decoded as UTF-8. */
  public String value() {
    return fields.has("value") ? fields.text("value") : new String(bytes(), UTF_8);
  }

  /** Returns the value as it is stored. */
  public byte[] bytes() {
    return fields.bytes("value");
  }

  /** Returns the revision of the last change, for {@link WriteOption#ifRevision}. */
  public long modRevision() {
    return fields.number("modRevision");
  }

  /** Returns the revision at which the key was created. */
  public long createRevision() {
    return fields.number("createRevision");
  }

  /** Returns how often the key has been written since it was created. */
  public long version() {
    return fields.number("version");
  }

  @Override
  public String toString() {
    return key() + " at revision " + modRevision();
  }
}
