package holdfast.example;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import holdfast.spring.HoldfastLockRegistry;
import holdfast.testing.TestCluster;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.integration.support.locks.LockRegistry;

/** The module is compiled for Spring Boot 3. This test uses it with Spring Boot 4. */
class SpringBoot4Test {
  private final TestCluster cluster = TestCluster.shared();

  record Service(LockRegistry<Lock> locks) {}

  @Test
  void injectsTheRegistryAsAGenericLockRegistry() throws InterruptedException {
    try (var client = Holdfast.builder(Map.of()).endpoints(cluster.endpoints()).connect();
        var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(HoldfastLockRegistry.class, () -> new HoldfastLockRegistry(client));
      context.register(Service.class);
      context.refresh();
      LockRegistry<Lock> locks = context.getBean(Service.class).locks();
      long count = locks.executeLocked("a", () -> holders("a"));
      assertThat(count).isOne();
    }
  }

  private long holders(String lock) {
    return cluster.post("lock.inspect", "{\"name\":\"" + lock + "\"}").number("holderCount");
  }
}
