/** What operators are told about the formats from `BASE_ENTRY_FORMAT` on. */

interface FormatRelease {
  readonly format: number;
  /** The first release that reads the format. */
  readonly release: string;
  /** What a cluster gains with the format, as whole sentences. */
  readonly enables: readonly string[];
}

export const FORMAT_RELEASES: readonly FormatRelease[] = [
  { format: 8, release: "0.7.0", enables: [] },
  {
    format: 9,
    release: "0.9.0",
    enables: ["Retried and returned items of a queue's groups take turns with other items."],
  },
];
