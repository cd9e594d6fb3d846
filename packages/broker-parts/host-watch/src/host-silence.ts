import type { Host, Outage } from "@mon/hostmgr/hosts";

/** The hosts whose reports have stopped. */
export interface HostSilence {
  /** Groups of hosts that stopped reporting together, the largest group first. */
  readonly outages: readonly Outage[];
  /** The hosts that are overdue but not down yet, sorted. Those in maintenance and those of a late sender are left out. */
  readonly suspect?: readonly string[];
  /** The senders that are silent or far behind, the one with the most hosts first. */
  readonly lateSenders: readonly LateSender[];
  /** How many machines have no place among the watched hosts, and the number of places. */
  readonly unwatched: { readonly hosts: number; readonly hostsMax: number };
  /** Since when almost none of a standalone broker's hosts has reported. It is set for as long as they are only suspect. */
  readonly unheardSinceMs: number | undefined;
  /** Since when this member of a cluster has reached neither peers nor hosts. */
  readonly isolatedSinceMs?: number | undefined;
  /** Host ids that several machines report under. If only one of those machines stops, that goes unnoticed. */
  readonly mixed?: readonly string[];
}

/** A program that forwards the reports of several hosts, and is silent or far behind. */
interface LateSender {
  readonly name: string;
  /** The hosts whose reports are missing or old, sorted. */
  readonly hosts: readonly string[];
}

/** Returns the name of a host's sender, if that is late. Like all alerts, a sender's leaves out the hosts in maintenance. */
export function lateSenderOf({ profile, maintenance }: Host): string | undefined {
  return profile?.sender?.isLate === true && maintenance === undefined ? profile.sender.name : undefined;
}

export function lateSendersOf(all: readonly Host[]): LateSender[] {
  return [...Map.groupBy(all, lateSenderOf)]
    .flatMap(([name, hosts]) =>
      name === undefined ? [] : { name, hosts: hosts.map(({ key }) => key).sort() },
    )
    .sort((a, b) => b.hosts.length - a.hosts.length);
}
