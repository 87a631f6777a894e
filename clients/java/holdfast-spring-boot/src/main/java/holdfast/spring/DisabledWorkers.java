package holdfast.spring;

import holdfast.client.DeclaredWorker;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Keeps Spring from creating the {@link DeclaredWorker} beans. Their methods would fail in a test
 * that replaces the client with a mock.
 */
final class DisabledWorkers implements BeanFactoryPostProcessor {
  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
    for (String name : beans.getBeanNamesForType(DeclaredWorker.class, false, false)) {
      if (beans.containsBeanDefinition(name)) {
        beans.getBeanDefinition(name).setLazyInit(true);
      }
    }
  }
}
