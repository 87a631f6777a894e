package holdfast.spring;

import holdfast.client.WorkObserver;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import java.util.Locale;
import java.util.Objects;

/**
 * Creates the Micrometer observations {@code holdfast.hold}, {@code holdfast.item} and {@code
 * holdfast.run}. The module adds this observer to its own client. Pass it to {@link
 * holdfast.client.HoldfastBuilder#observer} if you build the client yourself.
 */
public final class HoldfastObservations implements WorkObserver {
  private final ObservationRegistry registry;

  /** Creates an observer that reports to the registry. */
  public HoldfastObservations(ObservationRegistry registry) {
    this.registry = Objects.requireNonNull(registry);
  }

  @Override
  public Ending begin(Work work) {
    Observation observation =
        describe(work).highCardinalityKeyValue("token", Long.toString(work.token())).start();
    Observation.Scope scope = work.isScoped() ? observation.openScope() : Observation.Scope.NOOP;
    return (outcome, error) -> {
      try (scope) {
        observation.lowCardinalityKeyValue("outcome", tag(outcome));
        if (error != null) {
          observation.error(error);
        }
      } finally {
        observation.stop();
      }
    };
  }

  /** A process works on few queues and jobs, but the name of a lock often contains an ID. */
  private Observation describe(Work work) {
    return switch (work.kind()) {
      case ITEM ->
          Observation.createNotStarted("holdfast.item", registry)
              .contextualName("process " + work.name())
              .lowCardinalityKeyValue("queue", work.name());
      case RUN ->
          Observation.createNotStarted("holdfast.run", registry)
              .contextualName("run " + work.name())
              // Prometheus reserves the label "job" for the target.
              .lowCardinalityKeyValue("job.name", work.name());
      case LOCK, LEADERSHIP ->
          Observation.createNotStarted("holdfast.hold", registry)
              .contextualName("hold " + tag(work.kind()))
              .lowCardinalityKeyValue("kind", tag(work.kind()))
              .highCardinalityKeyValue("name", work.name());
    };
  }

  private static String tag(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }
}
