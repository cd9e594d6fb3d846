import { create } from "@bufbuild/protobuf";
import type { ScanProgress } from "@mon/hostmgr/hosts";
import { type HostScan, HostScanSchema, ScanState } from "@mon/proto";
import type { ScanReport } from "./scans.ts";

const states: Readonly<Record<ScanProgress["state"], ScanState>> = {
  ready: ScanState.SCANNING,
  scanning: ScanState.SCANNING,
  done: ScanState.DONE,
  cancelled: ScanState.CANCELLED,
  failed: ScanState.FAILED,
};

/** @param brokerId - the broker that scans */
export function scanMessage(report: ScanReport, brokerId: string): HostScan {
  const { scanId, ranges, port, startedAtMs, progress, problem } = report;
  const { verdicts } = progress;
  return create(HostScanSchema, {
    scanId,
    brokerId,
    ranges: [...ranges],
    port,
    state: states[progress.state],
    problem,
    startedAtMs: BigInt(startedAtMs),
    tookMs: BigInt(Math.round(progress.tookMs)),
    remainingMs: BigInt(progress.state === "scanning" ? (progress.remainingMs ?? 0) : 0),
    addresses: BigInt(progress.addresses),
    looked: BigInt(progress.looked),
    skipped: BigInt(progress.skipped),
    accepted: BigInt(verdicts.accepted),
    incompatible: BigInt(verdicts.incompatible),
    foreign: BigInt(verdicts["foreign cluster"]),
    notAgents: BigInt(verdicts["not an agent"]),
    rejected: progress.rejected.map(({ address, reason }) => ({ address, reason })),
  });
}
