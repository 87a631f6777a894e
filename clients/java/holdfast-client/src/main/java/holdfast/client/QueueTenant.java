package holdfast.client;

import java.time.Duration;
import java.util.Optional;

/** One tenant of a queue, at the time of a listing. */
public final class QueueTenant {

  /** How up to ten of a tenant's last claims ended. */
  public static final class Outcomes {

    private final Fields fields;

    Outcomes(Fields fields) {
      this.fields = fields;
    }

    /** Returns the number of acknowledged items. */
    public int succeeded() {
      return (int) fields.number("succeeded");
    }

    /** Returns the number of failed attempts. */
    public int failed() {
      return (int) fields.number("failed");
    }

    /** Returns the number of items that were given back. */
    public int returned() {
      return (int) fields.number("returned");
    }

    /** Returns the number of claims that exceeded {@code maxRun}. */
    public int expired() {
      return (int) fields.number("expired");
    }

    /** Returns the number of claims whose workers crashed or lost their leases. */
    public int crashed() {
      return (int) fields.number("crashed");
    }

    /** Returns the start of the error of the last failed claim. */
    public Optional<String> error() {
      return fields.optionalText("error");
    }

    @Override
    public String toString() {
      return fields.map().toString();
    }
  }

  private final Fields fields;

  QueueTenant(Fields fields) {
    this.fields = fields;
  }

  /** Returns the value of the tenant label. */
  public String name() {
    return fields.text("tenant");
  }

  /** Returns the numbers of items in each state. */
  public QueueBacklog backlog() {
    return new QueueBacklog(fields);
  }

  /** Returns the limits that apply, including the defaults. */
  public QueueLimits limits() {
    return new QueueLimits(fields.object("limits"));
  }

  /** Returns whether any limit replaces a default. */
  public boolean hasOwnLimits() {
    return fields.has("exception");
  }

  /** Returns whether the tenant has reached its {@code maxItems}. */
  public boolean isFull() {
    return fields.flag("isFull");
  }

  /**
   * Returns {@code paused}, {@code returned}, {@code rateLimit} or {@code maxClaimed} if that
   * prevents claims now.
   */
  public Optional<String> heldBy() {
    return fields.optionalText("heldBy");
  }

  /** Returns how long a returned item or the rate limit still prevents claims. */
  public Duration heldFor() {
    return fields.duration("heldForMs");
  }

  /** Returns the current pause. */
  public Optional<QueuePause> pause() {
    return fields.optionalObject("pause").map(QueuePause::new);
  }

  /** Returns how the last claims ended. A node forgets that when it restarts. */
  public Optional<Outcomes> outcomes() {
    return fields.optionalObject("outcomes").map(Outcomes::new);
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
