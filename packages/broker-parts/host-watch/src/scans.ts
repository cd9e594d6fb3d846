import { randomUUID } from "node:crypto";
import type { Clock } from "@mon/base/internal";
import { InvalidInputError } from "@mon/base/internal";
import {
  type HostSighting,
  Scan,
  type ScanDialer,
  type ScanFinding,
  type ScanProgress,
} from "@mon/hostmgr/hosts";
import { type IpRange, overlaps, parseRange, rangeRefusalOf } from "@mon/hostmgr/internal";
import type { Logger } from "@mon/runtime";
import { HostRequestError } from "./host-request-error.ts";
import { type ScanRequest, targetOf } from "./scan-target.ts";

/** A scan and its progress. */
export interface ScanReport {
  /** Unique among all brokers; the part before the slash is the broker. */
  readonly scanId: string;
  readonly ranges: readonly string[];
  readonly port: number;
  readonly startedAtMs: number;
  readonly progress: ScanProgress;
  /** Why it failed; empty when it did not. */
  readonly problem: string;
}

/** Limits that apply to all scans of a broker. */
export interface ScanLimits {
  /** The only ranges that may be scanned; undefined for all but loopback, link-local and the like. */
  readonly allowed: readonly string[] | undefined;
  /** Ranges that no scan touches. */
  readonly excludes: readonly string[];
  /** The default probe rate, for scans that do not set one. */
  readonly probesPerSecond: number;
}

/** Dependencies of {@link Scans}. */
export interface ScansDeps extends ScanLimits {
  readonly nodeId: string;
  /** Returns the id of the broker's cluster, or "" for a standalone broker. */
  readonly clusterId: () => string;
  readonly dialer: ScanDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for each agent that may report here. */
  readonly found: (sighting: HostSighting) => void;
}

/** Maximum number of concurrent scans. Each has its own rate limit. */
const scanningMax = 4;
/** Maximum number of finished scans that are listed. */
const finishedMax = 20;
/** How long a scan keeps a host known, in milliseconds. To stay longer, the host has to report or be found by another scan. */
const leaseMs = 604_800_000;

interface Entry {
  readonly scanId: string;
  readonly ranges: readonly string[];
  readonly port: number;
  readonly startedAtMs: number;
  readonly scan: Scan;
  readonly cancelling: AbortController;
  readonly run: Promise<void>;
  problem: string;
}

/** The scans of one broker. */
export class Scans {
  #deps: ScansDeps;
  #allowed: readonly IpRange[] | undefined;
  /** The running and recently finished scans, the newest last. */
  #entries: readonly Entry[] = [];

  /** @throws {RangeError} for an invalid range */
  constructor(deps: ScansDeps) {
    this.#deps = deps;
    this.#allowed = deps.allowed?.map(parseRange);
    deps.excludes.forEach(parseRange);
  }

  /** Replaces the limits, and cancels running scans with addresses that these no longer allow. Others keep their rate. */
  configure(limits: ScanLimits): void {
    const added = limits.excludes.filter((range) => !this.#deps.excludes.includes(range)).map(parseRange);
    this.#allowed = limits.allowed?.map(parseRange);
    this.#deps = { ...this.#deps, ...limits };
    const isRefused = (range: IpRange): boolean =>
      rangeRefusalOf(range, this.#allowed) !== undefined || added.some((each) => overlaps(each, range));
    for (const entry of this.#entries.filter(isRunning)) {
      if (!entry.ranges.map(parseRange).some(isRefused)) continue;
      entry.problem = "hosts.ranges or hosts.scan.excludes changed, and no longer allow all its addresses";
      entry.cancelling.abort();
    }
  }

  /**
   * Starts a scan. The caller has to check that no other scan has the same addresses.
   *
   * @throws {RangeError} for ranges that are invalid, too large or not allowed
   * @throws {HostRequestError} with the code `full` if four scans are already running
   */
  start(request: ScanRequest): ScanReport {
    if (this.#entries.filter(isRunning).length >= scanningMax)
      throw new HostRequestError("full", {
        field: "ranges",
        problem: `${scanningMax} scans are running, and more are not allowed: wait for one, or cancel it`,
        value: undefined,
      });
    const entry = this.#begin(request);
    const finished = this.#entries.filter((each) => !isRunning(each)).slice(-(finishedMax - 1));
    this.#entries = [...this.#entries.filter((each) => isRunning(each) || finished.includes(each)), entry];
    return reportOf(entry);
  }

  /** Running and recently finished scans, the newest first. */
  list(): ScanReport[] {
    return this.#entries.map(reportOf).reverse();
  }

  /**
   * Cancels a scan. The hosts that it found stay.
   *
   * @throws {HostRequestError} with the code `unknown` if the scan is not running
   */
  async cancel(scanId: string): Promise<void> {
    const entry = this.#entries.find((each) => each.scanId === scanId && isRunning(each));
    if (entry === undefined)
      throw new HostRequestError("unknown", {
        field: "scan_id",
        problem: `scan ${scanId.slice(0, 128)} is not running`,
        value: scanId,
      });
    entry.cancelling.abort();
    await entry.run;
  }

  /** Cancels all scans. Idempotent. */
  async stop(): Promise<void> {
    for (const { cancelling } of this.#entries) cancelling.abort();
    await Promise.all(this.#entries.map(({ run }) => run));
  }

  #begin(request: ScanRequest): Entry {
    const { nodeId, clusterId, probesPerSecond, excludes, dialer, clock } = this.#deps;
    const { ranges, port } = targetOf(request);
    for (const range of ranges) {
      const refusal = rangeRefusalOf(range, this.#allowed);
      if (refusal !== undefined)
        throw new InvalidInputError(`${refusal}: hosts.ranges sets what may be scanned`);
    }
    const scanId = `${nodeId}/${randomUUID().slice(0, 8)}`;
    const startedAtMs = clock.now();
    const scan = new Scan(
      {
        ranges: request.ranges,
        excludes: [...excludes, ...request.excludes],
        allowLarge: request.allowLarge,
        port,
        seed: startedAtMs,
        expected: { clusterId: clusterId() },
        pace: { ratePerSecond: request.probesPerSecond || probesPerSecond },
      },
      { clock, dialer, onFound: (finding) => this.#found(finding) },
    );
    const cancelling = new AbortController();
    const entry: Entry = {
      scanId,
      ranges: request.ranges,
      port,
      startedAtMs,
      scan,
      cancelling,
      problem: "",
      run: scan.run(cancelling.signal).then(
        () => this.#logFinished(entry),
        (error: unknown) => {
          if (!cancelling.signal.aborted)
            entry.problem = error instanceof Error ? error.message : String(error);
          this.#logFinished(entry);
        },
      ),
    };
    return entry;
  }

  #found({ address, verdict, identity }: ScanFinding): void {
    if (verdict !== "accepted" || identity === undefined) return;
    const { hostId, version: agentVersion } = identity;
    const atMs = this.#deps.clock.now();
    this.#deps.found({ source: "scan", address, hostId, agentVersion, leaseMs, atMs });
  }

  #logFinished({ scanId, ranges, scan, problem }: Entry): void {
    const { state, addresses, verdicts, tookMs } = scan.progress;
    const about = { scanId, ranges, state, addresses, accepted: verdicts.accepted, tookMs };
    this.#deps.logger.info({ ...about, ...(problem !== "" && { problem }) }, "finished a scan for agents");
  }
}

function isRunning({ scan }: Entry): boolean {
  return scan.progress.state === "scanning";
}

function reportOf({ scanId, ranges, port, startedAtMs, scan, problem }: Entry): ScanReport {
  return { scanId, ranges, port, startedAtMs, progress: scan.progress, problem };
}
