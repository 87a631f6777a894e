/** Runs processes with false clocks, by means of libfaketime. */
import { pathOf } from "../../../scripts/test/programs.js";

/**
 * Shifts the wall clock and the monotonic clock. `spec` is in libfaketime's syntax: "+5h x1.1" is
 * five hours ahead and a tenth too fast.
 */
export const fakeClocks = (spec: string): NodeJS.ProcessEnv => ({
  LD_PRELOAD: pathOf("libfaketime"),
  FAKETIME: spec,
});

/** Shifts only the wall clock, according to a file that is read every second. */
export const fakeWallFrom = (file: string): NodeJS.ProcessEnv => ({
  LD_PRELOAD: pathOf("libfaketime"),
  FAKETIME_TIMESTAMP_FILE: file,
  FAKETIME_CACHE_DURATION: "1",
  FAKETIME_DONT_FAKE_MONOTONIC: "1",
});
