import type { HeardReport } from "@mon/hostmgr/internal";
import { type Fragment, fragmentFromSamples } from "@mon/store";
import { describe, expect, it } from "vitest";
import { lifeSignOf } from "../src/life-sign.ts";
import { ReportListener } from "../src/report-listener.ts";

const staleMarker = { high: 0x7ff0_0000, low: 2 };

/** A report with these samples; undefined ends a series as Prometheus does. */
function reportOf(
  samples: Readonly<Record<string, number | undefined>>,
  hostId = "web-1",
  timestampMs = 0,
): Fragment {
  const all = Object.entries(samples).map(([name, value]) => ({
    ...({ name, labels: [{ name: "job", value: "node" }], kind: 1, flags: 0 } as const),
    ...(value === undefined ? { value: Number.NaN, nan: staleMarker } : { value }),
  }));
  return fragmentFromSamples(hostId, timestampMs, all);
}

describe("a report", () => {
  it.each([
    ["of a host is a sign of life", { load: 0 }, "alive"],
    ["is one when a single sample of it is the host's", { a: undefined, load: 1, up: 0 }, "alive"],
    ["is one when the scrape was successful", { up: 1 }, "alive"],
    ["is none when the scrape failed", { load: undefined, scrape_duration_seconds: 10, up: 0 }, "failed"],
    ["is none when others wrote it", { mon_host_check_status: 3 }, "none"],
    ["announces the end when the host is no longer scraped", { load: undefined, up: undefined }, "end"],
  ])("%s", (_, samples, sign) => {
    expect(lifeSignOf(reportOf(samples).bytes)).toBe(sign);
  });
});

it("an imported report lists its host as history and is no sign of life, even if it is fresh", () => {
  const calls: string[] = [];
  const listener = new ReportListener({
    now: () => 0,
    monotonicNow: () => 0,
    hasPeers: true,
    hostsMax: 100,
    seen: (hostId, { kind }) => calls.push(`${hostId} ${kind}`),
    unnamed: () => calls.push("unnamed"),
    sawLabels: () => calls.push("labels"),
    sawIdentity: () => calls.push("identity"),
    heard: () => calls.push("heard"),
  });
  listener.receivedHistory([
    reportOf({ node_load1: 1, up: 1 }),
    reportOf({ up: undefined }),
    reportOf({ up: 1 }),
  ]);
  expect(calls).toEqual(["web-1 history"]);
});

it("tells the brokers that watch hosts when each was heard, and how often it reports", () => {
  let nowMs = 1_000_000;
  const seen: string[] = [];
  const heard: [string, HeardReport][] = [];
  const listener = new ReportListener({
    now: () => nowMs,
    monotonicNow: () => nowMs,
    hasPeers: true,
    hostsMax: 100,
    seen: (hostId) => seen.push(hostId),
    unnamed: () => {},
    sawLabels: () => {},
    sawIdentity: () => {},
    heard: (hostId, report) => heard.push([hostId, report]),
  });
  for (let i = 0; i < 5; i++) {
    nowMs += 10_000;
    listener.received([reportOf({ load: 1 }, "web-1", nowMs - 20)]);
  }
  expect(seen).toEqual(["web-1", "web-1"]);
  expect(heard).toHaveLength(5);
  const last = { atMs: nowMs, delayMs: 20, known: { intervalMs: 10_000, ageMs: 40_000 } };
  expect(heard.at(-1)).toEqual(["web-1", last]);
  // After a change of the ring another broker may watch the host.
  nowMs += 60_000;
  listener.repeat();
  expect(heard.at(-1)).toEqual(["web-1", last]);
  nowMs += 3_600_000;
  listener.repeat();
  expect(heard).toHaveLength(6);
});
