package holdfast.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.client.Holdfast;
import holdfast.client.HoldfastException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

@HoldfastTest
class PlainTest {
  private static Holdfast used;

  @Test
  void eachParameterIsAClientOfTheSharedCluster(Holdfast first, Holdfast second) {
    used = first;
    assertThat(first.lock("left-held").tryAcquire()).isPresent();
    assertThat(second.lock("left-held").tryAcquire()).isEmpty();
  }

  @Test
  void aClientCanHaveANamespace(HoldfastCluster cluster, Holdfast outside) {
    try (Holdfast inside = cluster.clientBuilder("Plain").connect()) {
      inside.kv().put("a", "1");
    }
    assertThat(outside.kv().get("Plain/a")).isPresent();
  }

  @AfterAll
  static void clientsAreClosedAndTheClusterRemains(HoldfastCluster cluster) {
    assertThatThrownBy(() -> used.kv().get("a"))
        .isInstanceOfSatisfying(
            HoldfastException.class, e -> assertThat(e.code()).isEqualTo("CLOSED"));
    cluster.close();
    try (Holdfast client = cluster.clientBuilder().connect()) {
      client.lock("left-held").tryAcquire().orElseThrow().close();
    }
  }
}
