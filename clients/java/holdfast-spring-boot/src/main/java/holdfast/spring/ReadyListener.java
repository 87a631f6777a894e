package holdfast.spring;

import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextRefreshedEvent;

/**
 * Runs an action after the last step of a context's start. The listener must be added after the
 * application's listeners, so that it is called last. It ignores the events of child contexts, such
 * as Actuator's management context.
 */
final class ReadyListener implements ApplicationListener<ApplicationEvent> {
  private final ApplicationContext context;
  private final Runnable action;
  private final boolean hasSpringApplication;
  private volatile boolean haveRunnersFinished;

  ReadyListener(ApplicationContext context, Runnable action) {
    this.context = context;
    this.action = action;
    this.hasSpringApplication = context.containsLocalBean("springApplicationArguments");
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // A context has no other identity.
  public void onApplicationEvent(ApplicationEvent event) {
    if (event instanceof ApplicationReadyEvent ready && ready.getApplicationContext() == context) {
      haveRunnersFinished = true;
    } else if (event.getSource() == context && isLastStep(event)) {
      action.run();
    }
  }

  /** Spring Boot accepts traffic once every listener of the ready event has succeeded. */
  private boolean isLastStep(ApplicationEvent event) {
    if (!hasSpringApplication) {
      return event instanceof ContextRefreshedEvent;
    }
    return haveRunnersFinished
        && event instanceof AvailabilityChangeEvent<?> change
        && change.getState() == ReadinessState.ACCEPTING_TRAFFIC;
  }

  /** An executor could reorder the events. */
  @Override
  public boolean supportsAsyncExecution() {
    return false;
  }
}
