package holdfast.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class a real cluster.
 *
 * <p>A plain test declares parameters of the types {@link holdfast.client.Holdfast} and {@link
 * HoldfastCluster}. It uses the {@linkplain HoldfastCluster#shared shared cluster}, and each client
 * is closed after its test.
 *
 * <p>In a Spring test, each application context has its own cluster, which stops when the context
 * closes. The properties under {@code holdfast} point to that cluster, and the {@link
 * HoldfastCluster} is a bean.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@ExtendWith(HoldfastExtension.class)
public @interface HoldfastTest {}
