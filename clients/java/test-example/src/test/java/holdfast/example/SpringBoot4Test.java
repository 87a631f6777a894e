package holdfast.example;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import holdfast.junit.HoldfastTest;
import holdfast.spring.HoldfastLockRegistry;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.integration.support.locks.LockRegistry;

/** The modules are compiled for Spring Boot 3 and JUnit 5. This test uses Boot 4 and JUnit 6. */
@HoldfastTest
class SpringBoot4Test {
  record Service(LockRegistry<Lock> locks) {}

  @Test
  void injectsTheRegistryAsAGenericLockRegistry(Holdfast client) throws InterruptedException {
    try (var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(HoldfastLockRegistry.class, () -> new HoldfastLockRegistry(client));
      context.register(Service.class);
      context.refresh();
      LockRegistry<Lock> locks = context.getBean(Service.class).locks();
      boolean isHeld = locks.executeLocked("a", () -> client.lock("a").tryAcquire().isEmpty());
      assertThat(isHeld).isTrue();
    }
  }
}
