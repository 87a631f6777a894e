package holdfast.client;

import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Locale;
import java.util.Objects;

/**
 * A job that runs at fixed times, on one of its workers. The cluster stores the schedule and
 * decides when a run is due, so the workers' clocks do not matter.
 *
 * <p>Instances are immutable and thread-safe. The methods that change a setting return a copy.
 */
public final class Job {
  /** What happens to a run that is due while the previous run is in progress. */
  public enum Overlap {
    /** The run is left out. This is the default. */
    SKIP,
    /** The run starts when the previous run has finished. */
    WAIT,
    /** Both runs are in progress at the same time. */
    ALLOW
  }

  private final Core core;
  private final Fields definition;
  private final Fields description;

  Job(Core core, Fields definition, Fields description) {
    this.core = core;
    this.definition = definition;
    this.description = description;
  }

  private Job with(String name, Object value) {
    return new Job(core, definition.with(name, Objects.requireNonNull(value)), description);
  }

  /** Runs at the times of a cron expression: five fields, or six with the seconds first. */
  public Job cron(String expression) {
    return with("cron", expression);
  }

  /** Like {@link #cron(String)}, in a time zone. */
  public Job cron(String expression, ZoneId zone) {
    return cron(expression).zone(zone);
  }

  /** Runs at each multiple of the interval since 1970, which must be whole seconds. */
  public Job every(Duration interval) {
    return with("everyMs", Clock.millis("the interval", interval));
  }

  /** Sets the time zone of the schedule. The default is UTC. */
  public Job zone(ZoneId zone) {
    return with("tz", zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
  }

  /** Sets what happens to a run that is due while the previous run is in progress. */
  public Job overlap(Overlap policy) {
    return with("overlap", policy.name().toLowerCase(Locale.ROOT));
  }

  /** Gives a failed run this many further attempts. */
  public Job retries(int count) {
    return with("retries", count);
  }

  /** Tells an attempt to stop after this time. The attempt then counts as failed. */
  public Job maxRun(Duration limit) {
    return with("maxRunMs", Clock.millis("maxRun", limit));
  }

  /**
   * Leaves out a run that cannot start within this time. By default, it can until the next is due.
   */
  public Job maxLate(Duration limit) {
    return with("lateMs", Clock.millis("maxLate", limit));
  }

  /**
   * Keeps other workers from taking over the run of a crashed worker, which may stay incomplete.
   */
  public Job atMostOnce() {
    return with("onAbandon", "close");
  }

  /** Sets the text that operators see beside the job's name. */
  public Job description(String text) {
    return new Job(core, definition, description.with("description", Texts.head(text, 256)));
  }

  /** With true, the cluster stores neither the message nor the stack trace of a failure. */
  public Job privateOutput(boolean isPrivate) {
    return new Job(core, definition, description.with("private", isPrivate));
  }

  /** Prepares a worker that stores this definition, and calls the handler for each of its runs. */
  public WorkerBuilder worker(Handler<Run> handler) {
    Objects.requireNonNull(handler);
    if (definition.has("cron") == definition.has("everyMs")) {
      throw new IllegalStateException("a job needs either cron or every");
    }
    return WorkerBuilder.of(
        core, settings -> new JobWorker(core, definition, description, handler, settings));
  }
}
