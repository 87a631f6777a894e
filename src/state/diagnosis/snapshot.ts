/** Stores expectations, mutes and usual durations in a snapshot. They are empty before format 5. */
import type { Reader, Writer } from "../../base/codec.js";
import { ITEM, readText, readWord, writeWord } from "../snapshot/format.js";
import type { Section } from "../snapshot/section.js";
import { DURATION_KINDS, type Durations } from "./durations.js";
import { EXPECTED_KINDS, type Expectation } from "./expectations.js";
import { type Mute, muteKey, SUBJECT_KINDS } from "./mutes.js";

function writeExpectation(into: Writer, expected: Expectation): void {
  into.string(expected.name);
  into.count(expected.holdMs);
  into.count(expected.waitMs);
  into.boolean(expected.permanent);
  into.count(expected.declaredMs);
}

const readExpectation = (from: Reader): Expectation => ({
  name: readText(from, "name"),
  holdMs: from.count("holdMs"),
  waitMs: from.count("waitMs"),
  permanent: from.boolean("permanent"),
  declaredMs: from.count("declaredMs"),
});

function writeMute(into: Writer, mute: Mute): void {
  writeWord(into, SUBJECT_KINDS, mute.subject);
  into.string(mute.name);
  into.string(mute.code);
  into.count(mute.untilWallMs);
  into.string(mute.by);
  into.string(mute.why);
}

const readMute = (from: Reader): Mute => ({
  subject: readWord(from, SUBJECT_KINDS, "subject"),
  name: readText(from, "name"),
  code: readText(from, "code"),
  untilWallMs: from.count("untilWallMs"),
  by: readText(from, "by"),
  why: readText(from, "why"),
});

function writeDurations(into: Writer, record: Durations): void {
  into.string(record.name);
  into.count(record.count);
  into.count(record.periodStartMs);
  into.count(record.longestMs);
  into.count(record.longestEndMs);
  into.count(record.secondMs);
  into.count(record.earlierMs);
  into.count(record.usedMs);
}

const readDurations = (from: Reader): Durations => ({
  name: readText(from, "name"),
  count: from.count("count"),
  periodStartMs: from.count("periodStartMs"),
  longestMs: from.count("longestMs"),
  longestEndMs: from.count("longestEndMs"),
  secondMs: from.count("secondMs"),
  earlierMs: from.count("earlierMs"),
  usedMs: from.count("usedMs"),
});

export const DIAGNOSIS_DATA: Section = {
  parts: ({ expectations, mutes, durations }, out) => [
    ...EXPECTED_KINDS.map(kind =>
      out.all(expectations[kind], ITEM.expectation, (into, expected) => {
        writeWord(into, EXPECTED_KINDS, kind);
        writeExpectation(into, expected);
      }),
    ),
    out.all(mutes, ITEM.mute, writeMute),
    ...DURATION_KINDS.flatMap(kind => {
      const { records, sweptTo } = durations[kind];
      return [
        out.all(records, ITEM.durations, (into, record) => {
          writeWord(into, DURATION_KINDS, kind);
          writeDurations(into, record);
        }),
        out.one(sweptTo !== "", ITEM.durationsSwept, into => {
          writeWord(into, DURATION_KINDS, kind);
          into.string(sweptTo);
        }),
      ];
    }),
  ],
  load: ({ expectations, mutes, durations }) => ({
    [ITEM.expectation]: from => {
      const table = expectations[readWord(from, EXPECTED_KINDS, "kind")];
      const expected = readExpectation(from);
      table.set(expected.name, expected);
    },
    [ITEM.mute]: from => {
      const mute = readMute(from);
      mutes.set(muteKey(mute), mute);
    },
    [ITEM.durations]: from =>
      durations[readWord(from, DURATION_KINDS, "kind")].set(readDurations(from)),
    [ITEM.durationsSwept]: from => {
      const table = durations[readWord(from, DURATION_KINDS, "kind")];
      table.sweptTo = readText(from, "sweptTo");
    },
  }),
};
