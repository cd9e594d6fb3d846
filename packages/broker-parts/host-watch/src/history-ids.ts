import { murmur3 } from "@mon/store/driver";

/** How long an id is written to, in milliseconds, and how many ids there are at a time. */
const periodMs = 21_600_000;
/** Where hosts come and go quickly, ids may change this often. */
const shortPeriodMs = 600_000;
const partsAtOnce = 8;
/** Characters of the broker's id that an id begins with, so that the whole fits into a host id. */
const brokerLettersMax = 100;

const pattern = /\.hosts-\d{4}-\d\d-\d\dT\d\d-\d$/;

/**
 * The host id under which a broker stores a host's history when the broker's own id has too many series. It changes every six
 * hours. So no id has many series, and the series of hosts that are gone end, leave memory, and are deleted with their data.
 *
 * @param begunMs - when the broker last changed to extra ids, which it uses for the rest of those six hours
 */
export function historyIdOf(brokerId: string, host: string, atMs: number, begunMs = 0): string {
  const periodStartMs = Math.floor(atMs / periodMs) * periodMs;
  const period = new Date(periodStartMs).toISOString().slice(0, "2026-01-01T00".length);
  const extra = Math.floor((Math.min(begunMs, atMs) - periodStartMs) / shortPeriodMs);
  const prefix = extra > 0 ? `${extraIdPrefix(brokerId)}${extra}` : brokerId.slice(0, brokerLettersMax);
  return `${prefix}.hosts-${period}-${partOf(host)}`;
}

/** What the extra ids of a broker begin with. Few brokers have any, so readers list them instead of trying each. */
export function extraIdPrefix(brokerId: string): string {
  return `${brokerId.slice(0, brokerLettersMax)}.x`;
}

/** The extra ids that a broker can make in some time. */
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

/** Whether an id comes from {@link historyIdOf}: it is no host, and is not watched. */
export function isHistoryId(hostId: string): boolean {
  return pattern.test(hostId);
}
