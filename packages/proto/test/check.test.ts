import {
  create,
  type DescMessage,
  fromBinary,
  fromJsonString,
  type MessageInitShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { describe, expect, it } from "vitest";
import { JsonReader } from "../src/check/json-reader.ts";
import { instantFromRfc3339 } from "../src/check/rfc3339.ts";
import { checkBinary, MessageError, messageFromJson } from "../src/check.ts";
import { ReplicaColumnSchema, WriteReplicasRequestSchema } from "../src/gen/mon/v1/replica_pb.ts";
import {
  MatchTypeSchema,
  PushRequestSchema,
  QueryRangeRequestSchema,
  RegisterRequestSchema,
  SeriesValuesSchema,
} from "../src/index.ts";

/** Returns the error message for some bytes, or "fine" if they are valid. */
function verdict(desc: DescMessage, bytes: Uint8Array, elementsMax = 1_000): string {
  try {
    checkBinary(desc, bytes, elementsMax);
    return "fine";
  } catch (error) {
    if (error instanceof MessageError) return `${error.code} ${error.message}`;
    throw error;
  }
}

function encoded<Desc extends DescMessage>(desc: Desc, init: MessageInitShape<Desc>): Uint8Array {
  return toBinary(desc, create(desc, init));
}

const report = {
  hostId: "web-1",
  timestampMs: 1n,
  samples: [{ name: "up", value: 1, labels: [{ name: "core", value: "ü" }], flags: 1 }],
};

describe("checkBinary", () => {
  it("takes what an encoder writes", () => {
    expect(verdict(PushRequestSchema, encoded(PushRequestSchema, { reports: [report, report] }))).toBe(
      "fine",
    );
    const series = { offsetsMs: [1, 300, 70_000], values: [1, Number.NaN], flags: [0, 1] };
    expect(verdict(SeriesValuesSchema, encoded(SeriesValuesSchema, series))).toBe("fine");
    const register = { hostId: "web-1", metadata: { os: "linux", "": "" } };
    expect(verdict(RegisterRequestSchema, encoded(RegisterRequestSchema, register))).toBe("fine");
  });

  it("takes a repeated number that is not packed, and fields that it does not know", () => {
    const writer = new BinaryWriter();
    writer.tag(3, WireType.Varint).uint32(7).tag(3, WireType.Varint).uint32(8);
    writer.tag(900, WireType.StartGroup).tag(1, WireType.Varint).uint32(1).tag(900, WireType.EndGroup);
    writer.tag(901, WireType.Bit32).fixed32(1).tag(902, WireType.LengthDelimited).string("new");
    expect(verdict(SeriesValuesSchema, writer.finish())).toBe("fine");
  });

  it.each([
    [
      "a float for a double",
      (writer: BinaryWriter) => writer.tag(2, WireType.Bit32).float(21.5),
      "value: expected 64 bits, got 32 bits",
    ],
    [
      "a number for a text",
      (writer: BinaryWriter) => writer.tag(1, WireType.Varint).uint32(1),
      "name: expected a length and bytes, got a varint",
    ],
    [
      "text for an enum",
      (writer: BinaryWriter) => writer.tag(4, WireType.LengthDelimited).string("GAUGE"),
      "kind: expected a varint, got a length and bytes",
    ],
    [
      "bytes that are no UTF-8",
      (writer: BinaryWriter) => writer.tag(1, WireType.LengthDelimited).bytes(Uint8Array.of(0x63, 0xe9)),
      "name: the text is not UTF-8",
    ],
  ])("names a field that holds %s", (_what, write, says) => {
    const sample = new BinaryWriter();
    write(sample);
    const one = new BinaryWriter().tag(3, WireType.LengthDelimited).bytes(new Uint8Array(0));
    one.tag(3, WireType.LengthDelimited).bytes(sample.finish());
    const push = new BinaryWriter();
    for (const bytes of [encoded(PushRequestSchema, {}), one.finish()])
      push.tag(1, WireType.LengthDelimited).bytes(bytes);
    expect(verdict(PushRequestSchema, push.finish())).toBe(`MESSAGE_INVALID reports[1].samples[1].${says}`);
  });

  it("counts what decoding makes, in all of a message, and stops there", () => {
    const many: readonly [DescMessage, number[], string][] = [
      [WriteReplicasRequestSchema, [0x12, 0], "fragments[10]"],
      [QueryRangeRequestSchema, [0x0a, 0], "hosts[10]"],
      [RegisterRequestSchema, [0x22, 0], "metadata[10]"],
      // Four items in a packed field, then again.
      [SeriesValuesSchema, [0x1a, 4, 1, 1, 1, 1], "offsets_ms[2]"],
      [ReplicaColumnSchema, [0x12, 2, 0x0a, 0], "labels[10]"],
      // An unknown field.
      [RegisterRequestSchema, [0x78, 0], "field 15"],
      // A singular field that is repeated. The first four occurrences are free, because the message has four fields.
      [RegisterRequestSchema, [0x0a, 0], "host_id"],
      // Nested unknown groups.
      [RegisterRequestSchema, [0x7b, 0x78, 0, 0x7c], "field 15"],
    ];
    for (const [desc, element, place] of many) {
      const bytes = Uint8Array.from(Array.from({ length: 1_000 }, () => element).flat());
      const says = `MESSAGE_TOO_LARGE ${place}: expected at most 10 elements in a message, got more`;
      expect(verdict(desc, bytes, 10)).toBe(says);
    }
  });

  it("refuses bytes that are cut anywhere but between fields, and never reads beyond them", () => {
    const bytes = encoded(PushRequestSchema, { reports: [report] });
    for (let end = 1; end < bytes.length; end++) {
      expect(verdict(PushRequestSchema, bytes.subarray(0, end))).toMatch(/^MESSAGE_INVALID reports/);
    }
  });

  it("refuses messages and groups that lie in each other without end", () => {
    const groups = new Uint8Array(1_000).fill(0x7b);
    expect(verdict(RegisterRequestSchema, groups)).toMatch(/at most 100 groups in each other/);
  });

  it("lets nothing pass that the decoder refuses, and refuses nothing that an encoder wrote", () => {
    const seed = Number(process.env.SEED ?? 20261123);
    let state = seed;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return Math.floor((state / 2 ** 32) * below);
    };
    const good = encoded(PushRequestSchema, { reports: [report, report], durability: 1 });
    let passed = 0;
    for (let round = 0; round < 5_000; round++) {
      const bytes = good.slice();
      for (let changes = random(3); changes >= 0; changes--) bytes[random(bytes.length)] = random(256);
      if (verdict(PushRequestSchema, bytes) !== "fine") continue;
      passed++;
      expect(() => fromBinary(PushRequestSchema, bytes), `seed ${seed}, round ${round}`).not.toThrow();
    }
    expect(passed).toBeGreaterThan(50);
  });
});

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Returns the error message for some JSON, as {@link verdict} does for bytes. */
function jsonVerdict(desc: DescMessage, text: string | Uint8Array, elementsMax = 1_000): string {
  try {
    messageFromJson(desc, typeof text === "string" ? utf8(text) : text, elementsMax);
    return "fine";
  } catch (error) {
    if (error instanceof MessageError) return `${error.code} ${error.message}`;
    throw error;
  }
}

const matchTypes = MatchTypeSchema.values.map(({ name }) => name).join(", ");

describe("messageFromJson", () => {
  it("makes the message that protobuf-es makes", () => {
    const text = toJsonString(PushRequestSchema, create(PushRequestSchema, { reports: [report] }));
    expect(messageFromJson(PushRequestSchema, utf8(`\ufeff \t${text}\r\n`), 100)).toEqual(
      fromJsonString(PushRequestSchema, text),
    );
  });

  it.each([
    ['{"matchers":[{},{"type":"LIKE"}]}', `matchers[1].type: expected ${matchTypes}, got "LIKE"`],
    ['{"hosts":["a",7]}', "hosts[1]: expected a text in quotes, got 7"],
    ['{"hosts":"a"}', 'hosts: expected a list, got "a"'],
    ['{"startMs":1.5}', "startMs: expected a whole number of 64 bits, got 1.5"],
    ['{"matchers":[3]}', "matchers[0]: expected an object, got 3"],
    ["[]", "expected an object, got a list"],
    ['{"matchers":[{"nme":"a"}]}', "matchers[0].nme: unknown field, expected label, type, value"],
    ['{"matchers":[{"label":a}]}', "matchers[0].label: expected a value, got a"],
    ['{"matchers":[{"label":"a"}', 'matchers: expected "," or "]", got the end of the text'],
    ['{"hosts":["a\\x"]}', 'hosts[0]: expected escapes of JSON, got "a\\x"'],
    [
      '{"hosts":["\\ud800"]}',
      'hosts[0]: expected whole characters, got half of a surrogate pair in "\\ud800"',
    ],
    ['{"startMs":NaN}', "startMs: expected a value of JSON, got NaN"],
    ["", "expected a value, got the end of the text"],
    ["{} {}", "expected the end of the text, got {"],
    ['{"hosts":[],"hosts":[]}', expect.stringContaining('duplicate object key "hosts"')],
  ])("names the place in %s", (text, says) => {
    const told = jsonVerdict(QueryRangeRequestSchema, text);
    expect(told.startsWith("MESSAGE_INVALID ")).toBe(true);
    expect(told.slice("MESSAGE_INVALID ".length)).toEqual(says);
  });

  it("refuses text that is not UTF-8 with these words, where it is", () => {
    const latin1 = Buffer.from('{"hosts":["caf\xe9"]}', "latin1");
    expect(jsonVerdict(QueryRangeRequestSchema, latin1)).toBe(
      "MESSAGE_INVALID hosts[0]: the text is not UTF-8",
    );
    for (const mark of ["", "\ufeff"]) {
      const utf16 = Buffer.from(`${mark}{"hosts":[]}`, "utf16le");
      expect(jsonVerdict(QueryRangeRequestSchema, utf16)).toBe(
        "MESSAGE_INVALID expected JSON in UTF-8, got UTF-16",
      );
    }
  });

  it("counts what parsing makes before it begins, and names where it is too much", () => {
    const many = (element: string): string => Array.from({ length: 1_000 }, () => element).join(",");
    const says = (place: string): string =>
      `MESSAGE_TOO_LARGE ${place}expected at most 10 elements in a message, got more`;
    expect(jsonVerdict(QueryRangeRequestSchema, `{"matchers":[${many("{}")}]}`, 10)).toBe(
      says("matchers[8]: "),
    );
    expect(jsonVerdict(QueryRangeRequestSchema, `{"hosts":[${many('""')}]}`, 10)).toBe(says("hosts[8]: "));
    expect(jsonVerdict(QueryRangeRequestSchema, `{${many('"a":1')}}`, 10)).toBe(says("a: "));
    expect(jsonVerdict(QueryRangeRequestSchema, "[".repeat(100_000))).toMatch(/at most 100 levels/);
  });
});

describe("JsonReader", () => {
  it("hands over numbers as they were written, and those that JSON does not have", () => {
    const reader = new JsonReader(utf8('[1767225600123456789, -1.5e3, NaN, -Infinity, "\\u00fc", null]'), 10);
    const read: string[] = [];
    reader.beginList();
    for (let index = 0; reader.hasItem(index); index++) {
      const kind = reader.peek();
      read.push(`${kind} ${kind === "text" ? reader.readText() : reader.readWord()}`);
    }
    reader.end();
    expect(read).toEqual([
      "number 1767225600123456789",
      "number -1.5e3",
      "nonFinite NaN",
      "nonFinite -Infinity",
      "text ü",
      "null null",
    ]);
  });
});

it("JsonReader reads texts of nothing but escapes, and notices that one does not end", () => {
  const text = '\\"\u00fc\n '.repeat(5_000);
  expect(new JsonReader(utf8(JSON.stringify(text)), 1).readText()).toBe(text);
  for (const open of ['"a', '"a\\', '"a\\"', `"${"\\n".repeat(2_000)}`])
    expect(() => new JsonReader(utf8(open), 1).readText()).toThrow("expected the end of a text in quotes");
});

describe("instantFromRfc3339", () => {
  const read = (text: string): string => {
    const { seconds, nanos } = instantFromRfc3339(text);
    return `${new Date(Number(seconds) * 1_000).toISOString().slice(0, 19)}.${String(nanos).padStart(9, "0")}`;
  };

  it.each([
    ["2026-11-23T17:26:00Z", "2026-11-23T17:26:00.000000000"],
    ["2026-11-23t17:26:00.25z", "2026-11-23T17:26:00.250000000"],
    ["2026-11-23 17:26:00.1234567899+01:00", "2026-11-23T16:26:00.123456789"],
    ["2026-11-23T00:26:00+0530", "2026-11-22T18:56:00.000000000"],
    ["2026-12-31T23:26:00-02", "2027-01-01T01:26:00.000000000"],
    ["2016-12-31T23:59:60Z", "2017-01-01T00:00:00.000000000"],
    ["0050-02-28T00:00:00-00:00", "0050-02-28T00:00:00.000000000"],
    ["2024-02-29T12:00:00Z", "2024-02-29T12:00:00.000000000"],
  ])("reads %s", (text, instant) => expect(read(text)).toBe(instant));

  it.each([
    ["2026-11-23T17:26:00", 'expected a time zone, "Z" or an offset as "+01:00", got "2026-11-23T17:26:00"'],
    ["2026-02-30T00:00:00Z", 'expected a date of the calendar, got "2026-02-30T00:00:00Z"'],
    ["2026-13-01T00:00:00Z", "a date of the calendar"],
    ["0000-01-01T00:00:00Z", "a date of the calendar"],
    ["2026-11-23T24:00:00Z", "a time of day and an offset below 24:00"],
    ["2026-11-23T17:60:00Z", "a time of day"],
    ["2026-11-23T17:26:00+25:00", "an offset below 24:00"],
    ["2026-11-23T17:26:00,5Z", "a time of RFC 3339"],
    ["2026-11-23T17:26Z", "a time of RFC 3339"],
    ["2026-11-23", "a time of RFC 3339"],
    [" 2026-11-23T17:26:00Z", "a time of RFC 3339"],
    ["yesterday", "a time of RFC 3339"],
  ])("refuses %s, and says why", (text, says) => expect(() => read(text)).toThrow(says));
});
