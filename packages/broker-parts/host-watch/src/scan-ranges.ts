import { InvalidInputError } from "@mon/base/internal";
import type { BrokerConfig, Setting } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { AddressSpace, parseRange, rangeRefusalOf } from "@mon/hostmgr/internal";

/**
 * Checks the ranges of scheduled scans at the start, since otherwise each scan would fail.
 *
 * @param from - where the ranges were set, for the error
 * @throws {ConfigError} for ranges that may not be scanned, or are too large
 */
export function assertScanRanges(
  { scan, ranges }: Pick<BrokerConfig["hosts"], "scan" | "ranges">,
  { origin, source }: Pick<Setting, "origin" | "source">,
): void {
  if (scan.ranges.length === 0) return;
  const place = { path: "hosts.scan.ranges", origin, source };
  const allowed = ranges.length === 0 ? undefined : ranges.map(parseRange);
  const refusal = scan.ranges.map((range) => rangeRefusalOf(parseRange(range), allowed)).find(Boolean);
  if (refusal !== undefined) {
    const hint = "hosts.ranges sets which ranges are allowed";
    throw new ConfigError([{ ...place, expected: "ranges that may be scanned", value: refusal, hint }]);
  }
  try {
    new AddressSpace({ ranges: scan.ranges, excludes: scan.excludes, allowLarge: true, seed: 0 });
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    const [, expected = "ranges", value = ""] = /^expected (.*), got (.*)$/s.exec(error.message) ?? [];
    throw new ConfigError([{ ...place, expected, value }]);
  }
}
