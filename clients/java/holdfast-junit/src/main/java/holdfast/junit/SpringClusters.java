package holdfast.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/**
 * Starts a cluster for each Spring context of a {@link HoldfastTest}. Contexts cannot share a
 * cluster, because the workers of a cached context would take the items of the current test.
 */
final class SpringClusters implements ContextCustomizerFactory {
  private static final String NAME = "holdfastCluster";

  @Override
  public ContextCustomizer createContextCustomizer(
      Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    return TestContextAnnotationUtils.hasAnnotation(testClass, HoldfastTest.class)
        ? new Customizer()
        : null;
  }

  /** All instances are equal, so that Spring can reuse a context for another test class. */
  private record Customizer() implements ContextCustomizer {
    @Override
    public void customizeContext(
        ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      HoldfastCluster cluster = HoldfastCluster.start();
      var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
      beans.registerSingleton(NAME, cluster);
      // Spring destroys beans in reverse order, so the cluster outlives the application's client.
      beans.registerDisposableBean(NAME, cluster::close);
      Map<String, Object> properties = new HashMap<>();
      cluster.addProperties((name, value) -> properties.put(name, value.get()));
      context
          .getEnvironment()
          .getPropertySources()
          .addFirst(new MapPropertySource(NAME, properties));
    }
  }
}
