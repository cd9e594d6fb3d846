import { murmur3 } from "@mon/store/driver";

/** How long a history id is written to, in milliseconds. In each period, hosts are spread over `partsAtOnce` ids. */
const periodMs = 21_600_000;
/** Under high host churn, a broker switches early to new ids, called extra ids. This is the shortest time between switches. */
const shortPeriodMs = 600_000;
const partsAtOnce = 8;
/** Maximum length of the broker id's prefix in a history id, so that the result is a valid host id. */
const brokerLettersMax = 100;

const pattern = /\.hosts-\d{4}-\d\d-\d\dT\d\d-\d$/;

/**
 * Returns the host id under which a broker stores a host's history when the broker's own id has too many series. The id changes
 * every six hours. That keeps the series per id few, and lets the series of departed hosts end, leave memory, and expire with
 * their data.
 *
 * @param begunMs - when the broker last switched to extra ids, which it uses for the rest of those six hours
 */
export function historyIdOf(brokerId: string, host: string, atMs: number, begunMs = 0): string {
  const periodStartMs = Math.floor(atMs / periodMs) * periodMs;
  const period = new Date(periodStartMs).toISOString().slice(0, "2026-01-01T00".length);
  const extra = Math.floor((Math.min(begunMs, atMs) - periodStartMs) / shortPeriodMs);
  const prefix = extra > 0 ? `${extraIdPrefix(brokerId)}${extra}` : brokerId.slice(0, brokerLettersMax);
  return `${prefix}.hosts-${period}-${partOf(host)}`;
}

/**
 * Returns the prefix of a broker's extra ids. Few brokers have any, so readers list by prefix instead of trying each possible
 * id.
 */
export function extraIdPrefix(brokerId: string): string {
  return `${brokerId.slice(0, brokerLettersMax)}.x`;
}

/** Returns the maximum number of extra ids that a broker can create in `durationMs`. */
export function extraIdsMax(durationMs: number): number {
  return partsAtOnce * Math.ceil(durationMs / shortPeriodMs);
}

/** Whether an id comes from {@link historyIdOf}, and may have the history of a host. */
export function isHistoryIdOf(host: string, hostId: string): boolean {
  return isHistoryId(hostId) && hostId.endsWith(`-${partOf(host)}`);
}

function partOf(host: string): number {
  return murmur3(Buffer.from(host)).low % partsAtOnce;
}

/** The ids, apart from extra ones, under which a broker may have stored a host's history in a range of time. Its own id is first. */
export function historyIdsOf(brokerId: string, host: string, startMs: number, endMs: number): string[] {
  const ids = [brokerId];
  for (let atMs = Math.floor(startMs / periodMs) * periodMs; atMs <= endMs; atMs += periodMs)
    ids.push(historyIdOf(brokerId, host, atMs));
  return ids;
}

/** Whether an id comes from {@link historyIdOf}. Such an id is not a real host, and is not watched. */
export function isHistoryId(hostId: string): boolean {
  return pattern.test(hostId);
}
