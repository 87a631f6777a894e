package holdfast.client;

import java.time.Duration;

/** The pause of a queue or a tenant. */
public final class QueuePause {

  private final Fields fields;

  QueuePause(Fields fields) {
    this.fields = fields;
  }

  /** Returns the owner of the client that paused, which may be empty. */
  public String by() {
    return fields.text("by");
  }

  /** Returns the reason, which may be empty. */
  public String why() {
    return fields.text("why");
  }

  /** Returns how long the pause has lasted. */
  public Duration since() {
    return fields.duration("sinceMs");
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
