package holdfast.spring;

import holdfast.client.DeclaredWorker;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.ConfigurationCondition;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Provides the health indicator, unless the application has one of the same name. Spring Boot 4 has
 * moved Actuator's classes, so each version has its own adapter.
 */
@Configuration(proxyBeanMethods = false)
@Conditional(HealthConfiguration.IsEnabled.class)
final class HealthConfiguration {
  private static final String INDICATOR = "holdfastHealthIndicator";
  private static final String CONTRIBUTOR = "holdfastHealthContributor";

  /**
   * Follows {@code @ConditionalOnEnabledHealthIndicator}, except that the default needs a declared
   * worker. An application that only takes locks may use its health endpoint as a liveness probe,
   * and must not be restarted in every outage of the cluster.
   */
  static final class IsEnabled implements ConfigurationCondition {
    @Override
    public ConfigurationPhase getConfigurationPhase() {
      return ConfigurationPhase.REGISTER_BEAN;
    }

    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      Environment properties = context.getEnvironment();
      boolean isDefault =
          properties.getProperty("management.health.defaults.enabled", Boolean.class, true)
              && context
                      .getBeanFactory()
                      .getBeanNamesForType(DeclaredWorker.class, false, false)
                      .length
                  > 0;
      return properties.getProperty("management.health.holdfast.enabled", Boolean.class, isDefault);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  static final class Boot3 {
    @Bean(INDICATOR)
    @ConditionalOnMissingBean(name = {INDICATOR, CONTRIBUTOR})
    org.springframework.boot.actuate.health.HealthIndicator indicator(ListableBeanFactory beans) {
      return () -> {
        HealthReport report = HealthReport.of(beans);
        return org.springframework.boot.actuate.health.Health.status(report.isUp() ? "UP" : "DOWN")
            .withDetails(report.details())
            .build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  static final class Boot4 {
    @Bean(INDICATOR)
    @ConditionalOnMissingBean(name = {INDICATOR, CONTRIBUTOR})
    org.springframework.boot.health.contributor.HealthIndicator indicator(
        ListableBeanFactory beans) {
      return () -> {
        HealthReport report = HealthReport.of(beans);
        return org.springframework.boot.health.contributor.Health.status(
                report.isUp() ? "UP" : "DOWN")
            .withDetails(report.details())
            .build();
      };
    }
  }
}
