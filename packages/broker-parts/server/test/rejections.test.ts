import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { audiences } from "@mon/cluster";
import { type RejectionEntry, RejectionLog } from "@mon/intake";
import { Reason } from "@mon/proto";
import { rejectionCauses } from "@mon/store/internal";
import { describe, expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { rejectionFindings } from "../src/health/rejection-findings.ts";
import { FailedWrites } from "../src/rejections/failed-writes.ts";
import { RejectionFile } from "../src/rejections/rejection-file.ts";

const fixture = await readFile(new URL("fixtures/rejections-1.json", import.meta.url), "utf8");
const entry: RejectionEntry = JSON.parse(fixture).entries[0];

it("has advice for every reason, and lists every cause in the manual", async () => {
  const page = await readFile(new URL("../../../../docs/rejections.md", import.meta.url), "utf8");
  expect(Object.keys(Reason).filter((name) => !rejectionCauses.has(name.toLowerCase()))).toEqual([
    "UNSPECIFIED",
  ]);
  expect([...rejectionCauses.keys()].filter((cause) => !page.includes(`\`${cause}\``))).toEqual([]);
});

it("records the failures of all operations that deliver samples, and of no others", () => {
  for (const [operation, audience] of audiences) {
    const record = vi.fn();
    new FailedWrites({ record }).add("unauthenticated", { operation, address: "" }, "");
    const isWrite =
      String(audience) === "agent,admin" && !/host|DescribeMetrics|Targets|Claim/i.test(operation);
    expect(record.mock.calls.length, operation).toBe(Number(isWrite));
  }
});

describe("a finding about rejections", () => {
  const findingsOf = (ageMs: number, ...changes: Partial<RejectionEntry>[]) =>
    rejectionFindings(
      { rejections: changes.map((change) => ({ ...entry, ...change })), nowMs: entry.lastMs + ageMs },
      [],
    );

  it("keeps counting a sender that has paused, but no longer names it", () => {
    const paused = { hostId: "idle", lastMs: entry.lastMs - 400_000, firstMs: entry.lastMs - 500_000 };
    expect(findingsOf(0, {}, paused)).toMatchObject([
      {
        summary: expect.stringContaining("from shop at 10.0.3.7 and others were"),
        meaning: expect.stringMatching(/^70 rejections/),
      },
    ]);
  });

  it("names sender, reason and remedy", () => {
    expect(findingsOf(0, {})).toMatchObject([
      {
        summary: "samples from shop at 10.0.3.7 were rejected (delta temporality)",
        meaning: "35 rejections from 08:00 UTC to 08:01 UTC (the last: orders: its temporality is delta)",
        remedy: expect.stringContaining("temporality to cumulative"),
      },
    ]);
  });

  it("leaves out repaired senders and control characters", () => {
    const [finding] = findingsOf(
      0,
      { lastMs: entry.lastMs - 400_000 },
      { hostId: "a\u001b" },
      { hostId: "", address: "" },
    );
    expect(finding!.summary).toContain("from a? at 10.0.3.7 and others were");
  });

  it.each([
    ["lasting refusals", 0, { cause: "unauthenticated" }, "warning"],
    ["past refusals", 300_000, { cause: "unauthenticated" }, undefined],
    ["lasting rejections", 299_000, {}, "warning"],
    ["past rejections", 300_000, {}, "notice"],
    ["one request", 0, { firstMs: entry.lastMs }, "notice"],
    ["an import", 0, { protocol: "import" }, "notice"],
    ["outliers", 0, { cause: "outlier" }, "notice"],
  ])("has the severity for %s", (_name, ageMs, change, severity) => {
    expect(findingsOf(ageMs, change)[0]?.severity).toBe(severity);
  });
});

it.each([
  ["continues the counts of a file of version 1", fixture, 36, 0],
  ["replaces a truncated file", fixture.slice(0, 50), 1, 1],
])("%s", async (_name, content, count, warnings) => {
  await using temp = await TempDirectory.create();
  const path = join(temp.path, "rejections.json");
  await writeFile(path, content);
  const log = new RejectionLog(() => entry.lastMs);
  const warn = vi.fn();
  const file = new RejectionFile({ log, path, logger: { warn } });
  await file.start();
  log.record(entry.cause, 1, entry);
  await file.stop();
  expect(JSON.parse(await readFile(path, "utf8"))).toMatchObject({
    summary: [{ count }],
    entries: [{ count }],
  });
  expect(warn).toHaveBeenCalledTimes(warnings);
});
