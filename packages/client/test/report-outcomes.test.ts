import { create } from "@bufbuild/protobuf";
import { OutcomeSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { reportOutcomes, settlementOf } from "../src/settlement.ts";

const sampleCounts = [10, 10, 10];
const rejections = [{ reportIndex: 1, sampleIndex: 0, message: "invalid" }];

it.each([
  ["a complete list of rejections", { refusals: [{ reportIndex: 2 }] }, ["0: 10", "1: 9 invalid"]],
  [
    "a truncated list, after which little is stored",
    { rejectionsOmitted: 18, samplesStored: 11 },
    ["0: 10", "1: 0 invalid", "2: 0 invalid"],
  ],
  [
    "a truncated list, after which a whole report may be stored",
    { rejectionsOmitted: 9, samplesStored: 20 },
    ["0: 10"],
  ],
])("derives the outcomes of reports from %s", (_, fields, expected) => {
  const outcome = create(OutcomeSchema, { rejections, ...fields });
  const found = reportOutcomes(
    sampleCounts,
    settlementOf(sampleCounts, outcome),
    outcome.rejectionsOmitted > 0,
  );
  expect(Array.from(found, ([i, { stored, reason = "" }]) => `${i}: ${stored} ${reason}`.trim())).toEqual(
    expected,
  );
});
