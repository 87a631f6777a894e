package holdfast.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findRepeatableAnnotations;

import holdfast.client.Holdfast;
import java.lang.reflect.Parameter;
import java.util.Arrays;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store.CloseableResource;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Resolves the parameters of a plain {@link HoldfastTest}. */
final class HoldfastExtension implements ParameterResolver {
  private static final Namespace CLIENTS = Namespace.create(HoldfastExtension.class);

  /** JUnit closes a CloseableResource before 5.13, and an AutoCloseable since then. */
  private record Closing(Holdfast client) implements CloseableResource, AutoCloseable {
    @Override
    public void close() {
      client.close();
    }
  }

  @Override
  public boolean supportsParameter(ParameterContext context, ExtensionContext test) {
    Parameter parameter = context.getParameter();
    return (parameter.getType() == Holdfast.class || parameter.getType() == HoldfastCluster.class)
        // An annotation such as @Mock asks for another extension.
        && parameter.getAnnotations().length == 0
        // The application of a Spring test uses another cluster than the shared one.
        && !usesSpring(test);
  }

  private static boolean usesSpring(ExtensionContext test) {
    return findRepeatableAnnotations(test.getTestClass(), ExtendWith.class).stream()
            .flatMap(annotation -> Arrays.stream(annotation.value()))
            .anyMatch(extension -> extension.getSimpleName().equals("SpringExtension"))
        || test.getParent().filter(HoldfastExtension::usesSpring).isPresent();
  }

  @Override
  public Object resolveParameter(ParameterContext context, ExtensionContext test) {
    HoldfastCluster cluster = HoldfastCluster.shared();
    if (context.getParameter().getType() == HoldfastCluster.class) {
      return cluster;
    }
    Holdfast client = cluster.clientBuilder().connect();
    test.getStore(CLIENTS).put(client, new Closing(client));
    return client;
  }
}
