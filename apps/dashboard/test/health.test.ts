import { create } from "@bufbuild/protobuf";
import {
  BrokerState,
  FindingSeverity,
  HostState,
  Reason,
  type StatusResponse,
  StatusResponseSchema,
} from "@mon/proto";
import { describe, expect, it } from "vitest";
import type { Fleet } from "../src/hosts/fleet.ts";
import { pointFromStatus, withPoint } from "../src/intake/intake-history.ts";
import { type HealthInputs, healthOf } from "../src/overview/health.ts";

const status = (change: Parameters<typeof create<typeof StatusResponseSchema>>[1] = {}): StatusResponse =>
  create(StatusResponseSchema, {
    state: BrokerState.SERVING,
    timeMs: 1_700_000_000_000n,
    uptimeMs: 60_000n,
    intake: { samplesPerSecond: 412, ackLatency: { count: 10n, p50Ms: 1, p99Ms: 1.8 } },
    ...(change as object),
  });
const fleet: Fleet = { total: 2, byState: new Map(), maintained: 0, troubles: [], alarm: "" };
const alerts = { firing: [], haveRulesRun: true, downHosts: new Set<string>(), missing: [] };
const inputs = (change: Partial<HealthInputs> = {}): HealthInputs => ({
  status: status(),
  silenceMs: 0,
  failing: false,
  fleet,
  alerts,
  history: [],
  ...change,
});
const allSaid = (change: Partial<HealthInputs>): string[] =>
  healthOf(inputs(change)).map(({ level, verdict, detail }) =>
    `${level}: ${verdict}: ${detail}`.replaceAll("\u00a0", " "),
  );
const said = (change: Partial<HealthInputs>): string => allSaid(change)[0]!;

describe("the sentence on health", () => {
  it("gives the figures when all is well", () => {
    expect(said({})).toBe("good: All well: 2 hosts watched, 412 samples/s stored, acks in 1.80 ms (p99).");
  });

  it("says first which hosts are silent, and only once", () => {
    const summary = "3 hosts silent since 09:12 UTC: db-7, db-8, db-9";
    const finding = { kind: "hosts_silent", severity: FindingSeverity.WARNING, summary };
    const troubles = [{ state: "down", count: 3, names: ["db-7", "db-8", "db-9"], isSilence: true }];
    const silent = { status: status({ findings: [finding] }), fleet: { ...fleet, troubles } };
    expect(allSaid(silent)).toEqual([`warning: ${summary}: `]);
  });

  it("says that no data arrives, unless hosts report as often as usual", () => {
    const idle = status({ intake: { samplesPerSecond: 0 } });
    expect(said({ status: idle })).toBe("waiting: No data: 2 hosts known, and no report arrives now.");
    const byState = new Map([[HostState.HEALTHY, 2]]);
    expect(said({ status: idle, fleet: { ...fleet, byState } })).toContain("good: All well");
  });

  it("does not say that all is well before rules have run", () => {
    const expected = "waiting: Ready: 2 hosts watched. Alert rules have not run yet.";
    expect(said({ alerts: null })).toBe(expected);
    expect(said({ alerts: { ...alerts, haveRulesRun: false } })).toBe(expected);
  });

  it("says once that a host is down which an alert names", () => {
    const summary = "db-7 is down (HostDown since 09:12 UTC)";
    const finding = { kind: "hosts_alert", severity: FindingSeverity.CRITICAL, summary };
    const troubles = [{ state: "down", count: 1, names: ["db-7"], isSilence: false }];
    const down = {
      status: status({ findings: [finding] }),
      fleet: { ...fleet, troubles },
      alerts: { ...alerts, downHosts: new Set(["db-7"]) },
    };
    expect(allSaid(down)).toEqual([`bad: ${summary}: `]);
  });

  it("says that no host has reported yet", () => {
    expect(said({ fleet: { ...fleet, total: 0 } })).toBe("waiting: Ready: No host has reported yet.");
  });

  it("names hosts that are not well, a few of each state", () => {
    const troubles = [
      { state: "down", count: 5, names: ["a", "b", "c", "d"], isSilence: false },
      { state: "suspect", count: 1, names: ["e"], isSilence: false },
    ];
    expect(said({ fleet: { ...fleet, total: 9, troubles } })).toBe(
      "warning: Needs a look: 5 of 9 hosts are down: a, b, c and 2 more. 1 of 9 hosts is suspect: e.",
    );
  });

  it("says why no host is called down when very many seem to be", () => {
    const alarm = "9 of 9 hosts looked down at once: none is called down for now";
    expect(said({ fleet: { ...fleet, alarm } })).toBe(
      "warning: Needs a look: 9 of 9 hosts looked down at once: none is called down for now.",
    );
  });

  it("says what was rejected in the past minute", () => {
    const at = (timeMs: bigint, count: bigint): StatusResponse =>
      status({
        timeMs,
        uptimeMs: timeMs,
        intake: { rejections: [{ reason: Reason.TIMESTAMP_TOO_OLD, count }] },
      });
    const history = withPoint([pointFromStatus(at(1_000n, 5n))], pointFromStatus(at(3_000n, 17n)));
    expect(said({ history })).toContain("12 rejected in the past minute: timestamp too old.");
  });

  it("says that the store is behind", () => {
    const full = status({ intake: { bytesInFlight: 90n, bytesInFlightMax: 100n } });
    expect(said({ status: full })).toContain("take 90.0 % of their bound");
  });

  it("begins with what the broker finds, the worst first, and goes on with the hosts", () => {
    const findings = [
      {
        severity: FindingSeverity.CRITICAL,
        summary: "broker c is down",
        meaning: "answers lack what only it has",
        remedy: "start it",
      },
      { severity: FindingSeverity.WARNING, summary: "all data has 1 of 2 copies" },
    ];
    const degraded = {
      status: status({ state: BrokerState.DEGRADED, findings }),
      fleet: { ...fleet, troubles: [{ state: "down", count: 1, names: ["a"], isSilence: false }] },
    };
    expect(allSaid(degraded)).toEqual([
      "bad: Broker c is down: answers lack what only it has.",
      "warning: All data has 1 of 2 copies: ",
      "warning: Needs a look: 1 of 2 hosts is down: a.",
    ]);
    expect(healthOf(inputs(degraded)).map(({ remedy }) => remedy)).toEqual([
      "Start it.",
      undefined,
      undefined,
    ]);
  });

  it("says that the broker starts or stops", () => {
    expect(said({ status: status({ state: BrokerState.STARTING }) })).toContain("waiting: Starting");
    expect(said({ status: status({ state: BrokerState.DRAINING }) })).toContain("warning: Stopping");
  });

  it("says that the broker does not answer", () => {
    expect(said({ silenceMs: 12_000 })).toContain("bad: No answer: The broker has not answered for 12 s.");
    expect(said({ status: null, silenceMs: null, failing: true })).toContain("bad: No connection");
    expect(said({ status: null, silenceMs: null })).toContain("waiting: Connecting");
  });
});
