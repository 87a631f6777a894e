package holdfast.client;

import java.time.Duration;

/** The numbers of items in each state. */
public final class QueueBacklog {

  private final Fields fields;

  QueueBacklog(Fields fields) {
    this.fields = fields;
  }

  /** Returns the number of items that are waiting for a worker, or for a limit. */
  public int ready() {
    return (int) fields.number("ready");
  }

  /** Returns the number of items that are waiting for an earlier item of their group. */
  public int blocked() {
    return (int) fields.number("blocked");
  }

  /** Returns the number of items that are waiting for a delay, a time or a retry. */
  public int delayed() {
    return (int) fields.number("delayed");
  }

  /** Returns the number of items that workers hold. */
  public int claimed() {
    return (int) fields.number("claimed");
  }

  /** Returns the number of items that are no longer retried. */
  public int dead() {
    return (int) fields.number("dead");
  }

  /** Returns the number of ready items that limits and pauses allow to be claimed now. */
  public int claimable() {
    return (int) fields.number("claimable");
  }

  /** Returns the longest current wait of an item. */
  public Duration waiting() {
    return fields.duration("waitingMs");
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
