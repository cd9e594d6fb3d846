import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { parseInstant, parseInterval } from "../src/instant.ts";
import { property } from "./support/seed.ts";

/** 18:26 in Berlin, the time zone of these tests. */
const now = Date.UTC(2026, 10, 23, 17, 26);
const hour = 3_600_000;
const notes: string[] = [];
const read = (text: string): number => parseInstant(text, now, "--start", (note) => notes.push(note));

const { TZ } = process.env;
beforeAll(() => {
  process.env.TZ = "Europe/Berlin";
});
afterAll(() => {
  if (TZ === undefined) delete process.env.TZ;
  else process.env.TZ = TZ;
});

describe("an instant", () => {
  it.each([
    ["now", now],
    ["-1h", now - hour],
    ["1h", now - hour],
    ["now-1h", now - hour],
    ["now+5m", now + 300_000],
    ["1h30m ago", now - 1.5 * hour],
    ["+5m", now + 300_000],
    ["2026-11-23T17:26:00Z", now],
    ["2026-11-23t17:26:00z", now],
    ["2026-11-23 17:26:00z", now],
    ["2026-11-23 17:26 UTC", now],
    ["2026-11-23T18:26:00.250+01:00", now + 250],
    ["2026-11-23T18:26:00+0100", now],
    ["2026-11-23 12:26:00 -05", now],
    ["2026-11-23T17:25:60Z", now],
    [String(now), now],
    [String(now / 1_000), now],
    [`${now}123`, now],
    [`${now}123456`, now],
    ["0", 0],
  ])("%j is the same everywhere", (text, instantMs) => {
    notes.length = 0;
    expect(read(text)).toBe(instantMs);
    expect(notes).toEqual([]);
  });

  it.each([
    ["today", "2026-11-23T00:00:00+01:00"],
    ["yesterday", "2026-11-22T00:00:00+01:00"],
    ["Yesterday 3:00", "2026-11-22T03:00:00+01:00"],
    ["03:00", "2026-11-23T03:00:00+01:00"],
    ["18:26", "2026-11-23T18:26:00+01:00"],
    ["18:26:01", "2026-11-22T18:26:01+01:00"],
    ["0:30", "2026-11-23T00:30:00+01:00"],
    ["2026-12-24", "2026-12-24T00:00:00+01:00"],
    ["2026-12-24 03:00", "2026-12-24T03:00:00+01:00"],
    ["2026-07-24T03:00:15.5", "2026-07-24T03:00:15+02:00"],
  ])("%j is in local time, and is said to be", (text, local) => {
    notes.length = 0;
    expect(Math.floor(read(text) / 1_000)).toBe(Date.parse(local) / 1_000);
    expect(notes).toEqual([`--start "${text}" is in local time: ${local}`]);
  });

  it.each([
    ["", "an empty text"],
    ["5", "no unit"],
    ["-1", "no unit"],
    ["-1h ago", "twice back"],
    ["2026", "a year, or some minutes after the epoch"],
    ["20261224", "a date, or a day in 1970"],
    ["2026122403", "a date and hour, or a day in 2034"],
    ["202612240300", "a date and time, or a day in 1976"],
    ["20261224030000", "a date and time, or the year 2612"],
    ["12/24/2026", "an order of its own"],
    ["24.12.2026", "an order of its own"],
    ["25:00", "no such hour"],
    ["now1h", "no sign"],
    ["now-", "no duration"],
    ["2026-12-24 3", "no minutes"],
    ["2026-12-24-03", "an hour, or a distance from UTC"],
    ["yesterday 03:00Z", "a day of here with a time of elsewhere"],
    ["2026-02-30", "no such day"],
    ["2026-02-30T00:00:00Z", "no such day"],
    ["2026-13-01T00:00:00Z", "no such month"],
    ["2026-11-23T24:00:00Z", "no such hour"],
    ["2026-11-23T17:26:00+25:00", "no such distance"],
    [`${"9".repeat(400)}w`, "beyond all time"],
  ])("%j is refused by name: %s", (text) => {
    const usage = expect.objectContaining({
      code: "MONCTL_USAGE",
      message: expect.stringMatching("--start"),
    });
    expect(() => read(text)).toThrow(usage);
  });

  it.each([
    ["2026-03-29 02:30", "never"],
    ["2026-10-25 02:30", "twice"],
  ])("%j is refused, as the clocks of Berlin show it %s", (text, times) => {
    expect(() => read(text)).toThrow(`which local clocks show ${times}`);
    expect(read(`${text}+01:00`)).toBe(Date.parse(`${text.replace(" ", "T")}:00+01:00`));
  });

  it("a day starts when its clocks do, though they leave midnight out", () => {
    process.env.TZ = "America/Santiago";
    expect(read("2026-09-06")).toBe(Date.parse("2026-09-06T01:00:00-03:00"));
    process.env.TZ = "Europe/Berlin";
  });

  it("written as RFC 3339 is read back", () => {
    fc.assert(
      fc.property(
        fc.date({ min: new Date(0), max: new Date("9999-12-31T23:59:59Z"), noInvalidDate: true }),
        (date) => {
          expect(read(date.toISOString())).toBe(date.getTime());
        },
      ),
      property,
    );
  });
});

describe("an interval", () => {
  it.each([
    ["03:00", "04:00", "2026-11-23T03:00+01:00", "2026-11-23T04:00+01:00"],
    ["23:00", "01:00", "2026-11-22T23:00+01:00", "2026-11-23T01:00+01:00"],
    ["18:00", "19:00", "2026-11-23T18:00+01:00", "2026-11-23T19:00+01:00"],
    ["yesterday", "06:00", "2026-11-22T00:00+01:00", "2026-11-22T06:00+01:00"],
    ["18:00", "now-1h", "2026-11-22T18:00+01:00", "2026-11-23T17:26+01:00"],
    ["2026-10-24 23:00", "04:00", "2026-10-24T23:00+02:00", "2026-10-25T04:00+01:00"],
    ["03:00", undefined, "2026-11-23T03:00+01:00", undefined],
    [undefined, "19:00", undefined, "2026-11-22T19:00+01:00"],
  ])("from %s to %s is %s to %s", (start, end, from, to) => {
    expect(parseInterval({ start, end }, now, () => {})).toEqual({
      startMs: from && Date.parse(from),
      endMs: to && Date.parse(to),
    });
  });

  it("cannot end at a time of day that the clocks show twice", () => {
    expect(() => parseInterval({ start: "2026-10-24 23:00", end: "02:30" }, now, () => {})).toThrow(
      'expected --end to be one instant, got "02:30"',
    );
  });
});
