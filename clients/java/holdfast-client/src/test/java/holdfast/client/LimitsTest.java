package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** The arithmetic of deadlines, which tests with real clocks are too coarse for. */
class LimitsTest {
  private final Limits limits = new Limits(2000);

  private void grant(long inMs, long afterRequestMs) {
    Fields deadline = notice("overdue", inMs).with("afterRequestMs", afterRequestMs);
    limits.granted(Fields.of("deadline", deadline.map()), 1000);
  }

  private static Fields notice(String reason, long inMs) {
    return Fields.of("reason", reason).with("inMs", inMs);
  }

  private long deadlineMs() {
    return limits.first().deadlineMs();
  }

  @Test
  void aGrantsLimitCountsFromTheRequestAndHasAMarginOfAtMostAFifth() {
    grant(5000, 100_000);
    assertThat(deadlineMs()).isEqualTo(1000 + 99_000 - 1000);
    grant(50_000, 100_000);
    assertThat(deadlineMs()).isEqualTo(1000 + 99_000 - 2000);
  }

  @Test
  void theLatestEstimateOfALimitApplies() {
    grant(5000, 100_000);
    limits.renewed(96_000, List.of(notice("overdue", 5000)));
    limits.renewed(97_000, List.of(notice("overdue", 1000)));
    assertThat(deadlineMs()).isEqualTo(96_000 + 4950 - 1000);
  }

  @Test
  void theEarliestOfSeveralLimitsApplies() {
    grant(50_000, 50_000);
    limits.renewed(2000, List.of(notice("broken", 10_000), notice("denied", 60_000)));
    assertThat(deadlineMs()).isEqualTo(2000 + 9900 - 2000);
  }

  @Test
  void aKeepAliveThatOmitsALimitRemovesOnlyARevokedPermission() {
    limits.renewed(2000, List.of(notice("broken", 10_000), notice("denied", 5000)));
    limits.renewed(3000, List.of());
    assertThat(deadlineMs()).isEqualTo(2000 + 9900 - 2000);
  }

  @Test
  void aKeepAliveFromBeforeAnExtensionDoesNotRaiseTheNewLimit() {
    long sentAtMs = Clock.now();
    Fields deadline = notice("overdue", 5000).with("afterRequestMs", 5000);
    limits.extended(Fields.of("deadline", deadline.map()), sentAtMs);
    limits.renewed(sentAtMs, List.of(notice("overdue", 15_000)));
    assertThat(deadlineMs()).isEqualTo(sentAtMs + 4950 - 1000);
  }

  /** A keep-alive also omits a limit that has passed, so the item may be with another worker. */
  @Test
  void aLimitStaysIfAKeepAliveOmitsIt() {
    grant(50_000, 50_000);
    limits.renewed(60_000, List.of());
    assertThat(deadlineMs()).isEqualTo(1000 + 49_500 - 2000);
  }
}
