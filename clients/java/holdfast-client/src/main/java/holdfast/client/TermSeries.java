package holdfast.client;

import java.util.Optional;

/**
 * The consecutive failed terms of an election, as one candidate knows them. A leader's function
 * never returns a success, and the candidates take turns, so a {@link FailureSeries} would notice
 * both an outage and its end only after minutes.
 *
 * <p>A series begins with a failure of this candidate's function. A further failure or another
 * candidate's short term extends the series. Progress or a lasting term of any candidate ends the
 * series, and so does a term of this candidate without a failure.
 */
final class TermSeries {
  /** A single failure is no outage, because the next term may work. */
  private static final int FAILING_TERMS = 2;

  /** A term that waits for a connection pool's usual timeout of 30 s looks like a working term. */
  static final long MIN_TRIAL_MS = 40_000;

  /** A term that has outlasted even Linux's connect timeout of 127 s has worked. */
  private static final long MAX_TRIAL_MS = 160_000;

  /** An earlier note, such as "connecting", announces work that may still fail. */
  private static final long MIN_PROGRESS_MS = 2000;

  private long token;
  private boolean isRivalLeading;

  /** When a term last began or failed. */
  private long changedAtMs;

  private int failedTerms;
  private int ownFailures;
  private long longestMs;
  private Throwable latest;

  /** Records the start of this candidate's term. */
  synchronized void began(long ownToken, long nowMs) {
    observe(ownToken, 0, nowMs);
    isRivalLeading = false;
  }

  /**
   * Records the election's current term, which may be this candidate's.
   *
   * @param progressAfterMs the term's age at its latest progress, or 0 if there was none
   */
  synchronized void observe(long leadersToken, long progressAfterMs, long nowMs) {
    if (leadersToken > token) {
      if (!isOpen(nowMs)) {
        clear();
      } else if (isRivalLeading && nowMs - changedAtMs < MIN_TRIAL_MS) {
        // The cause is unknown here, and a longer term may well have been handed over.
        extend(nowMs - changedAtMs);
      }
      token = leadersToken;
      isRivalLeading = true;
      changedAtMs = nowMs;
    }
    if (progressAfterMs >= MIN_PROGRESS_MS && leadersToken == token) {
      clear();
    }
  }

  /** Records the failure of this candidate's term, and returns the pause before its next one. */
  synchronized long failed(Throwable error, long tookMs, long nowMs) {
    if (isOpen(nowMs)) {
      extend(tookMs);
    } else {
      clear();
      extend(0); // The first term may have worked for most of its time.
    }
    latest = error;
    changedAtMs = nowMs;
    ownFailures = Math.min(ownFailures + 1, 30);
    return FailureSeries.pauseAfter(ownFailures);
  }

  private void extend(long termMs) {
    failedTerms = Math.min(failedTerms + 1, FAILING_TERMS);
    longestMs = Math.max(longestMs, termMs);
  }

  /** Ends the series. */
  synchronized void clear() {
    failedTerms = 0;
    ownFailures = 0;
    longestMs = 0;
    latest = null;
  }

  /** Whether the end of the current term would extend the series. */
  synchronized boolean isOpen(long nowMs) {
    return failedTerms > 0 && nowMs - changedAtMs < MAX_TRIAL_MS;
  }

  /** Returns the latest error until a term has clearly outlasted the terms that failed. */
  synchronized Optional<Throwable> current(long nowMs) {
    long trialMs = Math.max(MIN_TRIAL_MS, longestMs * 5 / 4);
    boolean isOnTrial = isOpen(nowMs) && nowMs - changedAtMs < trialMs;
    return isOnTrial && failedTerms >= FAILING_TERMS ? Optional.of(latest) : Optional.empty();
  }
}
