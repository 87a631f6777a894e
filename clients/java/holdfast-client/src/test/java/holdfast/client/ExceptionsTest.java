package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.client.HoldfastException.Outcome;
import org.junit.jupiter.api.Test;

/** Uses getConstructor, which finds only the constructors that applications can call. */
class ExceptionsTest {
  @Test
  void anApplicationCreatesAPermanentFailure() throws ReflectiveOperationException {
    HoldfastException denied =
        HoldfastException.class
            .getConstructor(String.class, String.class)
            .newInstance("PERMISSION_DENIED", "no");
    assertThat(denied).hasMessage("no");
    assertThat(denied.code()).isEqualTo("PERMISSION_DENIED");
    assertThat(denied.outcome()).isEqualTo(Outcome.NOT_APPLIED);
    assertThat(denied.isTemporary()).isFalse();
    assertThat(denied.details()).isEmpty();
  }

  @Test
  void anApplicationCreatesAnOutage() throws ReflectiveOperationException {
    HoldfastException outage =
        HoldfastException.class
            .getConstructor(String.class, String.class, Outcome.class, boolean.class)
            .newInstance("UNAVAILABLE", "no leader", Outcome.UNKNOWN, true);
    assertThat(outage.outcome()).isEqualTo(Outcome.UNKNOWN);
    assertThat(outage.isTemporary()).isTrue();
  }

  @Test
  void anApplicationCreatesEachSubclass() throws ReflectiveOperationException {
    assertThat(LockHeldException.class.getConstructor(String.class).newInstance("held").code())
        .isEqualTo("WAIT_TIMEOUT");

    var loss = new Loss(Loss.Reason.BROKEN, "broken", "ana", "");
    var lost = LockLostException.class.getConstructor(Loss.class, Throwable.class);
    assertThat(lost.newInstance(loss, null).loss()).isEqualTo(loss);

    var absent = ConditionFailedException.class.getConstructor(String.class).newInstance("absent");
    assertThat(absent.code()).isEqualTo("CONDITION_FAILED");
    assertThat(absent.current()).isEmpty();
    KeyValue key = KeyValue.from(Fields.of("key", "a"));
    var changed = ConditionFailedException.class.getConstructor(String.class, KeyValue.class);
    assertThat(changed.newInstance("changed", key).current()).contains(key);
  }
}
