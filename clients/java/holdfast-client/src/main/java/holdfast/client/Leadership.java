package holdfast.client;

/** The lock of an election's leader. Closing it resigns. */
public interface Leadership extends Held {
  /** Changes the value that {@link Election#leader} returns. */
  void proclaim(String value);
}
