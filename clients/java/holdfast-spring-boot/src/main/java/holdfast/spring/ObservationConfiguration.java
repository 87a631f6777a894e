package holdfast.spring;

import holdfast.client.WorkObserver;
import io.micrometer.observation.ObservationRegistry;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Connects the module's client to the application's {@link ObservationRegistry}, if it has one. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(name = "io.micrometer.observation.ObservationRegistry")
final class ObservationConfiguration {
  @Bean
  @ConditionalOnMissingBean(HoldfastObservations.class)
  LateObserver holdfastObserver(ObjectProvider<ObservationRegistry> registries) {
    return new LateObserver(registries);
  }

  /**
   * Looks up the registry after all beans exist. The registry depends on the application's meters,
   * which may depend on the client.
   */
  static final class LateObserver implements WorkObserver, SmartInitializingSingleton {
    private final ObjectProvider<ObservationRegistry> registries;
    private volatile WorkObserver observer = work -> (outcome, error) -> {};

    LateObserver(ObjectProvider<ObservationRegistry> registries) {
      this.registries = registries;
    }

    @Override
    public void afterSingletonsInstantiated() {
      registries.ifUnique(registry -> observer = new HoldfastObservations(registry));
    }

    @Override
    public Ending begin(Work work) {
      return observer.begin(work);
    }
  }
}
