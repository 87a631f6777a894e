package holdfast.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextManager;

@HoldfastTest
@SpringTest.WithAnotherCluster
class SpringTest {
  static final class LastWrite implements DisposableBean {
    private final Holdfast client;
    private volatile boolean isDone;

    LastWrite(Holdfast client) {
      this.client = client;
    }

    @Override
    public void destroy() {
      client.kv().put("last", "write");
      isDone = true;
    }
  }

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class Application {
    @Bean
    LastWrite lastWrite(Holdfast client) {
      return new LastWrite(client);
    }
  }

  /** Each of these settings of another cluster would keep the client from being created. */
  @SpringBootTest(
      classes = Application.class,
      properties = {
        "holdfast.endpoints=invalid://",
        "holdfast.preferred-endpoints=invalid://",
        "holdfast.auth-token-file=missing",
        "holdfast.cacert=missing",
        "holdfast.ssl-bundle=missing",
        "spring.main.banner-mode=off"
      })
  @Retention(RetentionPolicy.RUNTIME)
  @interface WithAnotherCluster {}

  @HoldfastTest
  @WithAnotherCluster
  static class SameConfiguration {}

  private final Holdfast client;
  private final HoldfastCluster cluster;

  /** JUnit fails if the extension also offers these parameters. */
  @Autowired
  SpringTest(Holdfast client, HoldfastCluster cluster) {
    this.client = client;
    this.cluster = cluster;
  }

  @Test
  void aCachedContextHasItsOwnClusterUntilItCloses(ApplicationContext context) {
    TestContext other = new TestContextManager(SameConfiguration.class).getTestContext();
    assertThat(other.getApplicationContext()).isSameAs(context);
    LastWrite lastWrite = context.getBean(LastWrite.class);
    client.kv().put("own", "1");
    try (Holdfast own = cluster.clientBuilder().connect();
        Holdfast shared = HoldfastCluster.shared().clientBuilder().connect()) {
      assertThat(own.kv().get("own")).isPresent();
      assertThat(shared.kv().get("own")).isEmpty();
    }

    other.markApplicationContextDirty(null);
    assertThat(lastWrite.isDone).isTrue();
    try (Holdfast late = cluster.clientBuilder().timeout(Duration.ofMillis(500)).connect()) {
      assertThatThrownBy(() -> late.kv().get("own")).isInstanceOf(HoldfastException.class);
    }
  }
}
