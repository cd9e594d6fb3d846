import { type Host, HostRegistry } from "@mon/hostmgr/hosts";
import { defaultVerdictOptions, newCheck, verdictOn } from "@mon/hostmgr/internal";
import { expect, it } from "vitest";
import { codeOfReason, reasonOfCode } from "../src/host-reasons.ts";

it("each reason for a state has its own number, and can be read back from it", () => {
  const registry = new HostRegistry();
  registry.see({ source: "scan", address: "10.0.0.7:7410", atMs: 0 });
  const found = registry.host("[10.0.0.7:7410]")!;
  const identified: Host = { ...found, hostId: "web-1" };
  const reporting: Host = {
    ...identified,
    sources: new Map([["report", { seenMs: 0, leaseMs: undefined }]]),
  };
  const checkedAs = (status: "passing" | "warning" | "critical"): Host => ({
    ...reporting,
    checks: new Map([["tcp", { ...newCheck, status }]]),
  });
  const reportingAs = (is: "regular" | "late" | "silent"): Host => ({
    ...reporting,
    reporting: { is, lastMs: 0, intervalMs: 10_000 },
  });
  const down: Host = { ...checkedAs("critical"), state: "down", sinceMs: 0 };
  const { heartbeatMs, forgetAfterMs } = defaultVerdictOptions;
  const silentFor = (missed: number): [Host, number] => [
    { ...reporting, lastHeartbeatMs: 0 },
    heartbeatMs * missed,
  ];
  const cases: readonly (readonly [Host, number, boolean?])[] = [
    [found, 0],
    [identified, 0],
    [reporting, 0],
    ...(["passing", "warning", "critical"] as const).map((status) => [checkedAs(status), 0] as const),
    [checkedAs("critical"), 0, false],
    ...[silentFor(0), silentFor(2), silentFor(3)],
    [...silentFor(3), false],
    [down, forgetAfterMs],
    ...(["regular", "late", "silent"] as const).map((is) => [reportingAs(is), 0] as const),
    [{ ...reportingAs("silent"), lastHeartbeatMs: 20_000 }, 20_000],
    [{ ...reportingAs("regular"), lastHeartbeatMs: 0, lastReportMs: 3 * heartbeatMs }, 3 * heartbeatMs],
  ];
  const reasons = cases.map(([host, nowMs, mayFall = true]) => verdictOn(host, nowMs, mayFall).reason);
  const codes = reasons.map(codeOfReason);
  expect([...codes].sort((a, b) => a - b)).toEqual(reasons.map((_, i) => i + 1));
  expect(codes.map(reasonOfCode)).toEqual(reasons);
  expect([codeOfReason("of a newer broker"), reasonOfCode(99)]).toEqual([0, ""]);
});
