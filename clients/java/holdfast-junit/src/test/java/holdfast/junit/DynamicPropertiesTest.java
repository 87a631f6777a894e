package holdfast.junit;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.Holdfast;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

@SpringTest.WithAnotherCluster
class DynamicPropertiesTest {
  @DynamicPropertySource
  static void holdfast(DynamicPropertyRegistry registry) {
    HoldfastCluster.shared().addProperties(registry::add);
  }

  @Test
  void theApplicationUsesTheChosenCluster(@Autowired Holdfast client) {
    client.kv().put("dynamic", "1");
    try (Holdfast shared = HoldfastCluster.shared().clientBuilder().connect()) {
      assertThat(shared.kv().get("dynamic")).isPresent();
    }
  }
}
