import type { FleetResources } from "@mon/proto";
import type { Format } from "../i18n/format.ts";
import type { FleetHost } from "./fleet.ts";
import type { HostMessages } from "./messages.ts";

export const DETAILS = ["diskIo", "full", "uptime", "reboots", "agent"] as const;
export type Detail = (typeof DETAILS)[number];

/** The figures of a host that need its history. An unknown number is NaN. */
export interface HostDetails {
  readonly diskIo: number;
  /** The milliseconds until a file system is full; infinite if none is filling. */
  readonly full: number;
  readonly mountPoint: string;
  /** The milliseconds from its boot to its last report. */
  readonly uptime: number;
  readonly bootMs: number;
  readonly reboots: number;
  readonly exporter: string;
}

export type FleetDetails = ReadonlyMap<string, HostDetails>;

const DAY_MS = 86_400_000;

export function detailsFrom({ hostIds, lastSeenMs, details }: FleetResources): FleetDetails {
  if (details === undefined) return new Map();
  return new Map(
    hostIds.map((hostId, row) => [
      hostId,
      {
        diskIo: details.diskIo[row]!,
        full: details.fullInMs[row]!,
        mountPoint: details.fillingMountPoints[row]!,
        uptime: Math.max(0, Number(lastSeenMs[row]) - details.bootMs[row]!),
        bootMs: details.bootMs[row]!,
        reboots: details.reboots[row]!,
        exporter: details.exporters[row]!,
      },
    ]),
  );
}

/** The version of a host's mon-agent, or else the name and version of its exporter. */
export function agentOf({ key, agentVersion }: FleetHost, details: FleetDetails | undefined): string {
  return agentVersion || (details?.get(key)?.exporter ?? "");
}

/** Returns a figure, unless it is unknown. A host that is down has only its reboots. */
export function detailOf(
  { key, state }: Pick<FleetHost, "key" | "state">,
  details: FleetDetails | undefined,
  detail: Exclude<Detail, "agent">,
): number | undefined {
  const value = details?.get(key)?.[detail];
  return Number.isNaN(value) || (state === "down" && detail !== "reboots") ? undefined : value;
}

export function detailText(
  detail: Exclude<Detail, "agent">,
  value: number,
  t: HostMessages,
  format: Format,
): string {
  if (detail === "diskIo") return format.value(value, "bytes/s");
  if (detail === "reboots") return format.count(value);
  if (detail === "uptime") return format.duration(value);
  if (value === 0) return t.fullNow;
  if (!Number.isFinite(value)) return t.notFilling;
  // A forecast is too uncertain for a second unit.
  const unitMs = [DAY_MS, 3_600_000].find((each) => value >= each) ?? 60_000;
  return format.duration(Math.max(1, Math.round(value / unitMs)) * unitMs);
}

/** The tone of the time until a disk is full; undefined if it is more than a week. */
export function urgencyOf(fullInMs: number): "bad" | "warning" | undefined {
  if (fullInMs < DAY_MS) return "bad";
  return fullInMs < 7 * DAY_MS ? "warning" : undefined;
}
