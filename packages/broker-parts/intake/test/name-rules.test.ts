import { decodeSamples, Kind, seriesKey } from "@mon/store";
import { describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { BatchReader } from "../src/batch.ts";
import { Intake } from "../src/intake.ts";
import type { PlainSample } from "../src/plain-report.ts";
import { defaultRules, type IntakeRules } from "../src/rules.ts";
import { GatedStore } from "./support/gated-store.ts";

const nowMs = 1_800_000_000_000;
const readerOf = (rules: Partial<IntakeRules>): BatchReader => new BatchReader({ ...defaultRules, ...rules });

/** The series that are stored of a report, then the reasons of its rejections. */
function read(reader: BatchReader, samples: readonly PlainSample[]): string[] {
  const { fragments, rejections } = reader.read([{ hostId: "h", timestampMs: nowMs, samples }], nowMs);
  const stored = fragments.flatMap(({ bytes }) => decodeSamples(bytes));
  return [...stored.map(seriesKey), ...rejections.map(({ reason }) => reason)];
}

describe("names", () => {
  const policies = [
    {},
    { utf8Names: true },
    { names: "keep" },
    { names: "reject", utf8Names: true },
  ] as const;
  const badLabel = "label_name_invalid";

  it.each([
    ["a.b", "c.d", ['a_b{c_d="v"}', 'a_b{c_d="v"}', 'a.b{c.d="v"}', "name_invalid"]],
    ["温度 °C", "é", ["name_invalid", '温度 °C{é="v"}', '温度 °C{é="v"}', "name_invalid"]],
    ["up", "__replica__", [badLabel, 'up{__replica__="v"}', 'up{__replica__="v"}', badLabel]],
    ["up", "__host__", [badLabel, 'up{key_host_="v"}', 'up{key_host_="v"}', badLabel]],
    ["up", "", [badLabel, badLabel, badLabel, badLabel]],
    ["", "a", Array(4).fill("name_invalid")],
  ])("%j with the label %j follow each policy", (name, label, expected) => {
    const samples = [{ name, value: 1, labels: { [label]: "v" } }];
    expect(policies.flatMap((rules) => read(readerOf(rules), samples))).toEqual(expected);
  });

  it("must be UTF-8, also after a name with the same beginning", () => {
    const cut = { bytes: Buffer.from("aé"), start: 0, end: 2 };
    const samples = ["aé", cut].map((name) => ({ name, value: 1 }));
    expect(read(readerOf({ names: "keep" }), samples)).toEqual(["aé", "name_invalid"]);
  });

  it("are translated after a kept name with the same beginning", () => {
    const samples = ["a.b c", "a.bc"].map((name) => ({ name, value: 1 }));
    expect(read(readerOf({ utf8Names: true }), samples)).toEqual(["a.b c", "a_bc"]);
  });

  it("of metadata are those of the samples", () => {
    const intake = new Intake({ store: new GatedStore(), clock: new VirtualClock() });
    const names = (): string[] => ["a.b", "a b", "a_b"].map((name) => intake.storedName(name, Kind.counter));
    expect(names()).toEqual(["a_b_total", "a b", "a_b"]);
    intake.configure({ names: "keep" });
    expect(names()).toEqual(["a.b", "a b", "a_b"]);
  });
});

it("stores an exact repeat once where the rules allow it, and rejects another value", () => {
  const reader = readerOf({ exactRepeats: true });
  const values = (...all: number[]): PlainSample[] => all.map((value) => ({ name: "a", value }));
  expect(read(reader, values(5, 5))).toEqual(["a"]);
  expect(read(reader, values(9, 5))).toEqual(["a", "duplicate_series"]);
  expect(read(reader, values(5, 9, 9))).toEqual(["a", "duplicate_series", "duplicate_series"]);
});
