import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { describe, expect, it } from "vitest";
import { BatchReader } from "../src/batch.ts";
import type { Rejection } from "../src/reason.ts";
import { defaultRules } from "../src/rules.ts";
import { encodeReport } from "./support/reports.ts";

const now = 1_767_225_600_000;

/** A message of these fields. */
function message(write: (writer: BinaryWriter) => void): Uint8Array<ArrayBuffer> {
  const writer = new BinaryWriter();
  write(writer);
  return writer.finish();
}

function sampleField(sample: Uint8Array): Uint8Array<ArrayBuffer> {
  return message((writer) => writer.tag(3, WireType.LengthDelimited).bytes(sample));
}

/** Reads a valid report, followed by one that has a host, a timestamp, a valid sample and then `parts`. */
function read(...parts: readonly Uint8Array[]) {
  const good = encodeReport("good", now, [{ name: "up", value: 1 }]);
  const report = Buffer.concat([encodeReport("h", now, [{ name: "a", value: 1 }]), ...parts]);
  return new BatchReader(defaultRules).read([good, report], now);
}

function told({ reason, field, message: says }: Rejection): string {
  return `${reason} ${field}: ${says}`;
}

describe("a field of another type than the contract's", () => {
  const name = message((writer) => writer.tag(1, WireType.LengthDelimited).string("b"));
  const label = (write: (writer: BinaryWriter) => void): ((writer: BinaryWriter) => void) => {
    return (writer) => writer.tag(3, WireType.LengthDelimited).bytes(message(write));
  };
  it.each<[string, (writer: BinaryWriter) => void, string]>([
    [
      "a value as a float",
      (w) => w.tag(2, WireType.Bit32).float(21.5),
      "value_nan .value: expected a double, got 32 bits",
    ],
    [
      "a value as an integer",
      (w) => w.tag(2, WireType.Varint).uint32(7),
      "value_nan .value: expected a double, got a varint",
    ],
    [
      "a value as text",
      (w) => w.tag(2, WireType.LengthDelimited).string("7"),
      "value_nan .value: expected a double, got text or bytes",
    ],
    [
      "a name as a number",
      (w) => w.tag(1, WireType.Varint).uint32(7),
      "name_invalid .name: expected text, got a varint",
    ],
    [
      "a kind as text",
      (w) => w.tag(4, WireType.LengthDelimited).string("GAUGE"),
      "kind_invalid .kind: expected a varint, got text or bytes",
    ],
    [
      "flags as a fixed number",
      (w) => w.tag(5, WireType.Bit32).fixed32(1),
      "field_invalid .flags: expected a varint, got 32 bits",
    ],
    [
      "labels as a number",
      (w) => w.tag(3, WireType.Varint).uint32(1),
      "field_invalid .labels: expected a message, got a varint",
    ],
    [
      "a label's name as a number",
      label((w) => w.tag(1, WireType.Varint).uint32(1)),
      "label_name_invalid .labels[0].name: expected text, got a varint",
    ],
    [
      "a label's value as a double",
      label((w) => w.tag(2, WireType.Bit64).double(1)),
      "label_value_invalid .labels[0].value: expected text, got 64 bits",
    ],
  ])("rejects its sample and nothing else: %s", (_what, write, says) => {
    const { rejections, sampleCounts } = read(sampleField(Buffer.concat([name, message(write)])));
    const [reason, rest] = says.split(" .");
    expect(rejections.map(told)).toEqual([`${reason} reports[1].samples[1].${rest}`]);
    expect(rejections[0]).toMatchObject({ sampleIndex: 1, name: "b" });
    expect(sampleCounts).toEqual([1, 1]);
  });

  it.each<[string, (writer: BinaryWriter) => void, string]>([
    [
      "a time as a varint",
      (w) => w.tag(2, WireType.Varint).uint64(now),
      "field_invalid reports[1].timestamp_ms: expected a fixed64, got a varint",
    ],
    [
      "a host as a number",
      (w) => w.tag(1, WireType.Varint).uint32(7),
      "host_id_invalid reports[1].host_id: expected text, got a varint",
    ],
    [
      "samples as a number",
      (w) => w.tag(3, WireType.Varint).uint32(7),
      "field_invalid reports[1].samples: expected a message, got a varint",
    ],
    [
      "seconds as a double",
      (w) =>
        w.tag(4, WireType.LengthDelimited).bytes(message((time) => time.tag(1, WireType.Bit64).double(1))),
      "field_invalid reports[1].time: expected a google.protobuf.Timestamp, got text or bytes",
    ],
  ])("rejects its report and no other: %s", (_what, write, says) => {
    const { rejections, fragments } = read(message(write));
    expect(rejections.map(told)).toEqual([says]);
    expect(fragments.map(({ hostId }) => hostId)).toEqual(["good"]);
  });

  it("that the contract does not have is left out, as newer programs may send it", () => {
    const unknown = message((writer) => writer.tag(9, WireType.Bit32).fixed32(1));
    const { rejections, sampleCounts } = read(sampleField(Buffer.concat([name, unknown])), unknown);
    expect([rejections, sampleCounts]).toEqual([[], [1, 2]]);
  });
});

describe("a batch with too many samples", () => {
  const rules = { ...defaultRules, samplesMax: 100 };
  const header = encodeReport("h", now, []);
  const says = "too_many_samples reports: expected at most 100 samples in a batch, got more by report";

  it.each([
    ["that are empty", Uint8Array.of(0x1a, 0)],
    ["that are regular", encodeReport("h", now, [{ name: "a", value: 1 }]).subarray(header.length)],
    ["with a fault", sampleField(message((writer) => writer.tag(2, WireType.Bit32).float(1)))],
  ])("is refused, and not read to its end: %s", (_what, sample) => {
    // The bytes after the 101st sample are malformed.
    const report = Buffer.concat([
      header,
      ...Array.from({ length: 101 }, () => sample),
      Buffer.alloc(1_000, 0xff),
    ]);
    for (const layoutBytesMax of [0, 1_000_000]) {
      const { rejections, fragments } = new BatchReader(rules, layoutBytesMax).read([report], now);
      expect([rejections.map(told), fragments]).toEqual([[`${says} 0`], []]);
    }
  });

  it("may not be one with more reports than that, either", () => {
    const { rejections } = new BatchReader(rules).read(
      Array.from({ length: 101 }, () => new Uint8Array(0)),
      now,
    );
    expect(rejections.map(told)).toEqual([`${says} 100`]);
  });
});
