package holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.sql.SQLException;
import org.junit.jupiter.api.Test;

/** The health of a candidate, in virtual time. Its first term has worked for an hour. */
class TermSeriesTest {
  private static final long HOUR_MS = 3_600_000;

  private final TermSeries series = new TermSeries();
  private final SQLException error = new SQLException();
  private long nowMs;
  private long token;

  TermSeriesTest() {
    ownTermFailsAfter(HOUR_MS);
  }

  private long ownTermFailsAfter(long ms) {
    series.began(++token, nowMs);
    nowMs += ms;
    return series.failed(error, ms, nowMs);
  }

  private void rivalLeadsFor(long ms) {
    series.observe(++token, 0, nowMs);
    nowMs += ms;
    series.observe(token, 0, nowMs);
  }

  private boolean isFailingIn(long ms) {
    return series.current(nowMs + ms).isPresent();
  }

  @Test
  void oneFailureIsNoOutage() {
    assertThat(isFailingIn(0)).isFalse();
    rivalLeadsFor(30_000);
    assertThat(isFailingIn(0)).isFalse();
    assertThat(series.isOpen(nowMs + 129_999)).isTrue();
    assertThat(series.isOpen(nowMs + 130_000)).isFalse();
  }

  @Test
  void failuresOfLastingTermsDoNotAddUp() {
    assertThat(ownTermFailsAfter(160_000)).isEqualTo(1000);
    assertThat(isFailingIn(0)).isFalse();
    rivalLeadsFor(160_000);
    ownTermFailsAfter(0);
    assertThat(isFailingIn(0)).isFalse();
  }

  @Test
  void staysFailingWhileManyCandidatesTakeTurnsAtAPoolsTimeout() {
    rivalLeadsFor(30_000);
    for (int round = 0; round < 3; round++) {
      for (int rival = 0; rival < 5; rival++) {
        rivalLeadsFor(30_000);
        assertThat(series.current(nowMs)).contains(error);
      }
      ownTermFailsAfter(30_000);
    }
    rivalLeadsFor(39_999);
    assertThat(isFailingIn(0)).isTrue();
    assertThat(isFailingIn(1)).isFalse();
  }

  @Test
  void aTermMustOutlastAPoolsTimeoutEvenAfterImmediateFailures() {
    assertThat(ownTermFailsAfter(0)).isEqualTo(2000);
    assertThat(isFailingIn(39_999)).isTrue();
    assertThat(isFailingIn(40_000)).isFalse();
  }

  @Test
  void aTermMustOutlastTheSlowestFailure() {
    ownTermFailsAfter(60_000);
    ownTermFailsAfter(0);
    assertThat(isFailingIn(74_999)).isTrue();
    assertThat(isFailingIn(75_000)).isFalse();
    ownTermFailsAfter(159_000);
    rivalLeadsFor(159_999);
    assertThat(isFailingIn(0)).isTrue();
    assertThat(isFailingIn(1)).isFalse();
  }

  @Test
  void aLongerTermOfARivalNeitherExtendsNorEndsTheSeries() {
    rivalLeadsFor(40_000);
    rivalLeadsFor(127_000);
    assertThat(isFailingIn(0)).isFalse();
    ownTermFailsAfter(127_000);
    assertThat(isFailingIn(0)).isTrue();
  }

  @Test
  void anOwnTermThatEndsWithoutAFailureDoesNotCount() {
    series.observe(token + 1, 0, nowMs);
    series.began(++token, nowMs);
    rivalLeadsFor(1000);
    assertThat(isFailingIn(0)).isFalse();
  }

  @Test
  void progressEndsTheSeriesUnlessItIsStaleOrAnAnnouncement() {
    ownTermFailsAfter(0);
    series.observe(token - 1, 2000, nowMs);
    series.observe(token, 1999, nowMs);
    assertThat(isFailingIn(0)).isTrue();
    series.observe(++token, 2000, nowMs);
    assertThat(isFailingIn(0)).isFalse();
    assertThat(ownTermFailsAfter(0)).isEqualTo(1000);
    assertThat(isFailingIn(0)).isFalse();
  }
}
