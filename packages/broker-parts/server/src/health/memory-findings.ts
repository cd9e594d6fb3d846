import type { MemoryFacts } from "./facts.ts";
import type { Finding, Severity } from "./finding.ts";

type Growth = NonNullable<MemoryFacts["growth"]>;

const day = 86_400_000;
/** The share of `maxmemory` from which a server gets a warning. The starter rule `MonRedisFull` has the same. */
const warningShare = 0.9;

interface LimitedServer {
  readonly name: string;
  readonly bytesMax: number;
  /** The share of `maxmemory` that is used. */
  readonly share: number;
  /** The days until it is forecast to be full, or infinity. */
  readonly days: number;
}

/** Returns a warning about the servers that are nearly full, and a notice about the others that are forecast to become full. */
export function memoryFindings({ servers, growth = [] }: MemoryFacts, nowMs: number): Finding[] {
  const usedBytes = servers.reduce((sum, { bytes }) => sum + bytes, 0);
  // A server that refuses writes has its own finding.
  const limited = servers
    .filter(({ bytes, bytesMax, problem }) => bytes > 0 && bytesMax > 0 && problem === "")
    .map(({ name, bytes, bytesMax }) => ({
      name,
      bytesMax,
      share: bytes / bytesMax,
      // Each server is assumed to keep its share of the data.
      days: daysToGrow(growth, ((bytesMax - bytes) * usedBytes) / bytes),
    }));
  const nearlyFull = limited.filter(({ share }) => share >= warningShare).sort((a, b) => b.share - a.share);
  const filling = limited
    .filter(({ share, days }) => share < warningShare && Number.isFinite(days))
    .sort((a, b) => a.days - b.days);
  return [...aboutFirst(nearlyFull, "warning", nowMs), ...aboutFirst(filling, "notice", nowMs)];
}

/** Describes the first of some servers, and counts the others. */
function aboutFirst(
  [first, ...others]: readonly LimitedServer[],
  severity: Severity,
  nowMs: number,
): Finding[] {
  if (first === undefined) return [];
  const { name, bytesMax, share, days } = first;
  const date = Number.isFinite(days) ? new Date(nowMs + days * day).toISOString().slice(0, 10) : undefined;
  const forecast = date === undefined ? "" : `, and is forecast to reach it on ${date}`;
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  const limit = `${Number((bytesMax / 2 ** 20).toFixed(1))} MiB`;
  return [
    {
      kind: "store_filling",
      severity,
      summary: `redis at ${name}${more} uses ${Math.floor(100 * share)}% of its maxmemory of ${limit}${forecast}`,
      meaning: "a full server refuses reports, or deletes data if it has an eviction policy",
      remedy: "raise maxmemory or lower store.retentionMs; monctl usage shows what takes the space",
      brokerIds: [],
    },
  ];
}

/** Returns the days until the data has grown by some bytes, or infinity if retention ends its growth before that. */
function daysToGrow(growth: Growth, bytes: number): number {
  const rules = growth
    .filter((rule) => rule.bytesPerDay > 0 && rule.forecastBytes > rule.bytes)
    .map((rule) => ({ rate: rule.bytesPerDay, days: (rule.forecastBytes - rule.bytes) / rule.bytesPerDay }))
    .sort((a, b) => a.days - b.days);
  let restBytes = Math.max(0, bytes);
  for (const [i, { rate, days }] of rules.entries()) {
    const neededDays = restBytes / rules.slice(i).reduce((sum, rule) => sum + rule.rate, 0);
    if (neededDays <= days) return neededDays;
    restBytes -= rate * days;
  }
  return Number.POSITIVE_INFINITY;
}
