/** Stores expectations, mutes and usual durations in a snapshot. They are empty before format 5. */
import type { Reader } from "../../base/codec.js";
import { byteString, count, type Field, oneOf, struct, yesOrNo } from "../command/field.js";
import { ITEM, readText, readWord, STATE_FORMAT, writeWord } from "../snapshot/format.js";
import type { Section } from "../snapshot/section.js";
import { DURATION_KINDS, type Durations } from "./durations.js";
import { EXPECTED_KINDS, type Expectation } from "./expectations.js";
import { type Mute, muteKey, SUBJECT_KINDS } from "./mutes.js";

const EXPECTATION: Field<Expectation> = struct({
  name: byteString,
  holdMs: count,
  waitMs: count,
  permanent: yesOrNo,
  declaredMs: count,
});

const MUTE: Field<Mute> = struct({
  subject: oneOf(SUBJECT_KINDS),
  name: byteString,
  code: byteString,
  untilWallMs: count,
  by: byteString,
  why: byteString,
});

const DURATIONS: Field<Durations> = struct({
  name: byteString,
  count,
  periodStartMs: count,
  longestMs: count,
  longestEndMs: count,
  secondMs: count,
  earlierMs: count,
  usedMs: count,
});

const read = <T>(from: Reader, field: Field<T>): T =>
  field.read(from, "item", { format: STATE_FORMAT, end: -1 }, 0);

export const DIAGNOSIS_DATA: Section = {
  parts: ({ expectations, mutes, durations }, out) => [
    ...EXPECTED_KINDS.map(kind =>
      out.all(expectations[kind], ITEM.expectation, (into, expected) => {
        writeWord(into, EXPECTED_KINDS, kind);
        EXPECTATION.write(into, expected);
      }),
    ),
    out.all(mutes, ITEM.mute, MUTE.write),
    ...DURATION_KINDS.flatMap(kind => {
      const { records, sweptTo } = durations[kind];
      return [
        out.all(records, ITEM.durations, (into, record) => {
          writeWord(into, DURATION_KINDS, kind);
          DURATIONS.write(into, record);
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
      const expected = read(from, EXPECTATION);
      table.set(expected.name, expected);
    },
    [ITEM.mute]: from => {
      const mute = read(from, MUTE);
      mutes.set(muteKey(mute), mute);
    },
    [ITEM.durations]: from =>
      durations[readWord(from, DURATION_KINDS, "kind")].set(read(from, DURATIONS)),
    [ITEM.durationsSwept]: from => {
      const table = durations[readWord(from, DURATION_KINDS, "kind")];
      table.sweptTo = readText(from, "sweptTo");
    },
  }),
};
