package holdfast.client;

import java.time.Duration;
import java.util.Optional;

/** The result of {@link WorkQueue#inspect}. */
public final class QueueInspection {

  /** The settings that {@link WorkQueue#configure} changes. */
  public static final class Settings {

    private final Fields fields;

    Settings(Fields fields) {
      this.fields = fields;
    }

    /** Returns the limits of the whole queue. */
    public QueueLimits limits() {
      return new QueueLimits(fields);
    }

    /** Returns the number of failed attempts after which an item is dead. */
    public int maxAttempts() {
      return (int) fields.number("maxAttempts");
    }

    /** Returns the delay before the second attempt. */
    public Duration retryDelay() {
      return fields.duration("retryMs");
    }

    /** Returns the longest delay between attempts. */
    public Duration maxRetryDelay() {
      return fields.duration("retryMaxMs");
    }

    /** Returns the time limit of a claim, or zero. */
    public Duration maxRun() {
      return fields.duration("maxRunMs");
    }

    /** Returns whether a dead item blocks its group. */
    public boolean blockOnDead() {
      return fields.flag("blockOnDead");
    }

    /** Returns the time after which a dead item expires, or zero. */
    public Duration keepDead() {
      return fields.duration("keepDeadMs");
    }

    /** Returns the label that contains an item's priority, if priorities are turned on. */
    public Optional<String> priorityLabel() {
      return fields.optionalText("priorityLabel");
    }

    @Override
    public String toString() {
      return fields.map().toString();
    }
  }

  /** The settings that {@link QueueTenants#configure} changes. */
  public static final class TenantSettings {

    private final Fields fields;

    TenantSettings(Fields fields) {
      this.fields = fields;
    }

    /** Returns the label that contains an item's tenant. */
    public String label() {
      return fields.text("label");
    }

    /** Returns the default limits of each tenant. */
    public QueueLimits limits() {
      return new QueueLimits(fields);
    }

    /** Returns whether the delay of {@link Item#giveBack} holds back the whole tenant. */
    public boolean returnDelaysTenant() {
      return fields.flag("returnDelaysTenant");
    }

    @Override
    public String toString() {
      return fields.map().toString();
    }
  }

  /** The backlog of each level. {@link QueueBacklog#claimable} is not reported for a level. */
  public static final class Priorities {

    private final Fields fields;

    Priorities(Fields fields) {
      this.fields = fields;
    }

    /** Returns the backlog of the level {@code high}. */
    public QueueBacklog high() {
      return new QueueBacklog(fields.object("high"));
    }

    /** Returns the backlog of the level {@code normal}. */
    public QueueBacklog normal() {
      return new QueueBacklog(fields.object("normal"));
    }

    /** Returns the backlog of the level {@code low}. */
    public QueueBacklog low() {
      return new QueueBacklog(fields.object("low"));
    }

    @Override
    public String toString() {
      return fields.map().toString();
    }
  }

  private final Fields fields;

  QueueInspection(Fields fields) {
    this.fields = fields;
  }

  /** Returns the numbers of items in each state. */
  public QueueBacklog backlog() {
    return new QueueBacklog(fields);
  }

  /** Returns the queue's settings. */
  public Settings settings() {
    return new Settings(fields.object("settings"));
  }

  /** Returns the settings of the tenants, if tenants are turned on. */
  public Optional<TenantSettings> tenantSettings() {
    return fields.optionalObject("tenantSettings").map(TenantSettings::new);
  }

  /** Returns the current pause. */
  public Optional<QueuePause> pause() {
    return fields.optionalObject("pause").map(QueuePause::new);
  }

  /** Returns the age of the oldest item that is not dead. */
  public Duration oldest() {
    return fields.duration("oldestMs");
  }

  /** Returns the number of tenants with items, limits of their own or recent claims. */
  public int tenantCount() {
    return (int) fields.number("tenantCount");
  }

  /** Returns the number of groups that a dead item blocks. */
  public int blockedGroups() {
    return (int) fields.number("blockedGroups");
  }

  /** Returns the number of dedupe keys in use. */
  public int dedupeKeys() {
    return (int) fields.number("dedupeKeys");
  }

  /** Returns the number of dead items that have expired. */
  public long expired() {
    return fields.number("expired");
  }

  /** Returns the backlog of each level, if the queue has priorities. */
  public Optional<Priorities> priorities() {
    return fields.optionalObject("priorities").map(Priorities::new);
  }

  @Override
  public String toString() {
    return fields.map().toString();
  }
}
