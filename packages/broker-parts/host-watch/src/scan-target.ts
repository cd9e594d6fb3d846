import { InvalidInputError } from "@mon/base/internal";
import { formatRange, type IpRange, overlaps, parseRange } from "@mon/hostmgr/internal";
import type { HostScan } from "@mon/proto";
import { HostRequestError } from "./host-request-error.ts";

/** The addresses and the port that a scan connects to. */
export interface ScanTarget {
  readonly ranges: readonly IpRange[];
  readonly port: number;
}

/** The port of agents unless they are configured otherwise. */
const portDefault = 7_410;
const rangesMax = 256;

/** @throws {RangeError} for invalid or too many ranges */
export function targetOf({ ranges, port }: Pick<ScanRequest, "ranges" | "port">): ScanTarget {
  if (ranges.length < 1 || ranges.length > rangesMax)
    throw new InvalidInputError(`expected 1 to ${rangesMax} ranges, got ${ranges.length}`);
  return { ranges: ranges.map(parseRange), port: port || portDefault };
}

/**
 * Returns the running scan of exactly this target, if there is one. The order of the ranges does not matter.
 *
 * @throws {HostRequestError} with the code `taken` if another running scan overlaps the target
 */
export function scanOf(target: ScanTarget, running: readonly HostScan[]): HostScan | undefined {
  const near = running.filter(({ port }) => port === target.port);
  const name = nameOf(target);
  const same = near.find((scan) => nameOf(targetOf(scan)) === name);
  if (same !== undefined) return same;
  for (const { scanId, brokerId, ranges } of near) {
    for (const range of ranges) {
      const met = target.ranges.find((wanted) => overlaps(wanted, parseRange(range)));
      if (met === undefined) continue;
      const wanted = formatRange(met);
      const problem = `${wanted} overlaps ${range}, which scan ${scanId} of ${brokerId} is scanning: wait for it, or cancel it`;
      throw new HostRequestError("taken", { field: "ranges", problem, value: wanted });
    }
  }
  return undefined;
}

function nameOf({ ranges }: ScanTarget): string {
  return [...new Set(ranges.map(formatRange))].sort().join();
}

/** What to scan for agents, and how. */
export interface ScanRequest {
  /** Ranges such as `10.0.0.0/16`, or addresses; 1 to 256. */
  readonly ranges: readonly string[];
  readonly excludes: readonly string[];
  /** Where agents listen; 0 for 7410. */
  readonly port: number;
  /** Maximum probes per second; 0 for the broker's setting. */
  readonly probesPerSecond: number;
  /** Allows more than 65,536 addresses. */
  readonly allowLarge: boolean;
}
