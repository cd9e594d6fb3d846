import type { CopyCount, HaFacts, IdleSetting, MemberState, StoreScope } from "@mon/cluster";
import type { Collision, RejectionEntry } from "@mon/intake";
import type { UnusedFile } from "@mon/shared-state";
import type { ConnectionRefusal } from "../ports/connection-limiter.ts";
import type { Severity } from "./finding.ts";

/** The input of {@link findingsFrom}: everything that a broker knows about its own health, its store's and its cluster's. */
export interface HealthFacts {
  /** Why reports are refused now, for reasons other than the store; undefined while they are accepted. */
  readonly refusal: string | undefined;
  readonly store: StoreFacts;
  readonly memory?: MemoryFacts | undefined;
  readonly clock: ClockFacts;
  /** What is wrong with the list of hosts. */
  readonly hostListProblems: readonly string[];
  /** Hosts whose reports have stopped; undefined where none are watched. */
  readonly silence?: SilenceFacts | undefined;
  /** What is wrong with rules for alerts. */
  readonly ruleProblems: readonly string[];
  /** The rules of all brokers that keep failing or are late. */
  readonly evaluationProblems?: readonly string[] | undefined;
  /** What is wrong with `alertmanager.yml`. */
  readonly routingProblems?: readonly string[] | undefined;
  /** Problems of all brokers with the notifications of alerts. */
  readonly deliveryProblems?: readonly DeliveryFacts[] | undefined;
  /** The `Host` and `Origin` values of recently refused HTTP requests. */
  readonly refusedNames?: readonly RefusedNameFacts[] | undefined;
  readonly connectionLimits?: readonly ConnectionLimitFacts[] | undefined;
  readonly collisions?: CollisionFacts | undefined;
  readonly ha?: HaFacts | undefined;
  /** Hosts whose new series any broker has recently rejected. */
  readonly limitedHosts?: readonly LimitedHostFacts[] | undefined;
  /** The summaries of the rejection logs of all brokers. */
  readonly rejections?: readonly RejectionEntry[] | undefined;
  /** The problems of agents with their scrape configuration and its discovery. */
  readonly scrapeProblems?: readonly string[] | undefined;
  readonly config?: ConfigFacts | undefined;
  readonly unusedFiles?: readonly UnusedFile[] | undefined;
  readonly backupFailure?: BackupFailureFacts | undefined;
  /** The brokers that lack the schedule or the directory for backups that others have. */
  readonly backupCoverage?:
    | Readonly<Record<"unscheduled" | "withoutDirectory", readonly string[]>>
    | undefined;
  /** Retention reductions that are in their grace period, each with what is reduced, and how much will be deleted and when. */
  readonly pendingRetentions?: readonly Readonly<Record<"summary" | "consequence", string>>[] | undefined;
  /** Alerts that fire, without silenced ones. */
  readonly alerts?: readonly AlertFacts[] | undefined;
  readonly certificates: readonly CertificateFacts[];
  /** Undefined for a standalone broker. */
  readonly cluster: ClusterFacts | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** The hosts that are expected to report, and have stopped. */
export interface SilenceFacts {
  /** Groups of hosts that stopped reporting together, the largest group first. */
  readonly outages: readonly {
    readonly sinceMs: number;
    readonly hosts: readonly string[];
    /** What the hosts have in common, such as `rack=r12`; empty if nothing. */
    readonly common: string;
    /** The number of all hosts that have this in common; absent if only these do. */
    readonly commonCount?: number;
  }[];
  /** Since when almost no host has reported, which suggests that this broker is cut off; undefined while hosts report. */
  readonly unheardSinceMs: number | undefined;
  /** The hosts that are overdue but not down yet. */
  readonly suspect?: readonly string[];
  /** The senders that are silent or far behind, with their hosts, the one with the most hosts first. */
  readonly lateSenders?: readonly { readonly name: string; readonly hosts: readonly string[] }[];
  /** How many machines have no place among the watched hosts, and the number of places. */
  readonly unwatched?: { readonly hosts: number; readonly hostsMax: number };
  /** Since when this member of a cluster has reached neither peers nor hosts. */
  readonly isolatedSinceMs?: number | undefined;
  /** The ids under which several machines report. */
  readonly mixed?: readonly string[];
}

/** What an operator should know of the broker's configuration. */
export interface ConfigFacts {
  /** Why the broker cannot use the newest configuration version, or its changed configuration file. */
  readonly problems: readonly string[];
  /** Changed keys that take effect at the next start. */
  readonly restartKeys: readonly string[];
  /** Values from flags, environment variables or the file that have no effect, because `monctl config` overrides them. */
  readonly overridden: readonly Readonly<Record<"key" | "value" | "source" | "inForce", string>>[];
  /** A version that is rolled back unless it is confirmed. */
  readonly unconfirmed: { readonly version: number; readonly leftMs: number } | undefined;
}

/** A scheduled backup that failed or is incomplete. */
export interface BackupFailureFacts {
  readonly isIncomplete: boolean;
  readonly reason: string;
  /** When the newest complete backup was started; undefined if none is known. */
  readonly lastCompleteMs: number | undefined;
}

/** A problem of one broker with the notifications to one receiver. */
export interface DeliveryFacts {
  readonly brokerId: string;
  readonly summary: string;
  /** The response or the error of the last failure; may be empty. */
  readonly answer: string;
  /** Whether notifications fail now. Otherwise they are only late, or have failed recently. */
  readonly ongoing: boolean;
}

/** A `Host` or `Origin` value for which the broker has refused HTTP requests. */
export interface RefusedNameFacts {
  readonly header: "Host" | "Origin";
  /** The header's value, shortened and in printable ASCII. */
  readonly value: string;
  readonly requests: number;
}

/** An alert that fires. */
export interface AlertFacts {
  /** The name of the rule. */
  readonly name: string;
  readonly severity: Severity;
  /** A readable summary; may be empty. */
  readonly summary: string;
  /** The host that it is about; may be empty. */
  readonly instance: string;
  readonly sinceMs: number;
  /** Whether it is about brokers, and not about hosts. */
  readonly isAboutBroker: boolean;
}

/** The health of the broker's store. */
export interface StoreFacts {
  /** Why the store does not accept writes; undefined while it does. */
  readonly unavailable?: string | undefined;
  /** Why some shards do not accept writes, while the others do. */
  readonly unavailableShards?: readonly string[] | undefined;
  /** Whether the reports go to the other shards meanwhile. */
  readonly avoidsUnavailableShards?: boolean | undefined;
  /** The single failures that would stop writes. */
  readonly redundancyWarnings?: readonly string[] | undefined;
  readonly flushFailure?: string | undefined;
  /** What a migration of the layout has yet to move. */
  readonly migration?: string | undefined;
  /** What was lost or cannot be read. */
  readonly damage: readonly string[];
  /** What puts data at risk. */
  readonly warnings?: readonly string[] | undefined;
}

/** The memory of the store's servers, and how the data is expected to grow. */
export interface MemoryFacts {
  /** The primaries. A `bytesMax` of 0 means no limit. */
  readonly servers: readonly {
    readonly name: string;
    readonly bytes: number;
    readonly bytesMax: number;
    /** Why the server does not accept writes; empty while it does. */
    readonly problem: string;
  }[];
  /** For each retention rule, the size of its series, their growth, and the size at which that ends. Undefined while unknown. */
  readonly growth: readonly Readonly<Record<"bytes" | "bytesPerDay" | "forecastBytes", number>>[] | undefined;
}

/** What is wrong with the broker's clock. A field is undefined if there is no such problem. */
export interface ClockFacts {
  /** The clock differs from those of the other brokers or the store. Reports are refused meanwhile. */
  readonly offset: string | undefined;
  /** The clock contradicts the last known time, or the timestamps that hosts report. */
  readonly doubt: string | undefined;
}

/** A certificate that the broker presents or trusts. */
export interface CertificateFacts {
  /** The key of the configuration that names its file. */
  readonly key: string;
  /** From and until when it is valid, in milliseconds since the Unix epoch. */
  readonly beginsAtMs: number;
  readonly endsAtMs: number;
}

/** The health of the cluster, as one of its brokers sees it. */
export interface ClusterFacts {
  /** The broker whose view this is. */
  readonly nodeId: string;
  readonly scope: StoreScope;
  /** Whether this broker can use the Raft log. */
  readonly isLogUsable: boolean;
  /** The leader; undefined while none is known. */
  readonly leaderId: string | undefined;
  /** The members that vote in Raft. Default: not known. */
  readonly voters?: readonly string[] | undefined;
  /** Why the other brokers refuse this one; undefined while they do not. */
  readonly exclusion: string | undefined;
  readonly members: readonly MemberFacts[];
  /** Keys of this broker's configuration that have no effect. */
  readonly idleSettings: readonly IdleSetting[];
  /** How many copies reports have; undefined where brokers share a store. */
  readonly copies: CopyCount | undefined;
  /** The absent members that may have the only copies of some data, as owners or substitutes. Default: none. */
  readonly missedHolders?: readonly string[] | undefined;
  /** The share of reports, from 0 to 1, that are refused because too few of their owners respond. */
  readonly refusedShare: number;
  /** A change of the ring for which data is being handed over. */
  readonly change: ChangeFacts | undefined;
}

/** The health of a member. */
export interface MemberFacts {
  readonly nodeId: string;
  readonly state: MemberState;
  /** Whether it has left because it was down, and has neither returned nor been removed. */
  readonly isEvicted?: boolean | undefined;
  readonly version: string;
  /** Its availability zone; absent or empty if it has none. */
  readonly zone?: string | undefined;
  /** Where `monctl` reaches it. */
  readonly agentAddress: string;
  /** The time since its last response; undefined for this broker, and for a member that has left and holds no data. */
  readonly silentMs: number | undefined;
  /** Whether it stores what it is sent. */
  readonly takesReports: boolean;
  /** Why it does not do its work although it runs, such as `disk_hung`. */
  readonly impairment?: string | undefined;
}

/** A ring change in progress. */
export interface ChangeFacts {
  /** A description of the change, such as `add mon-4`. */
  readonly wish: string;
  /** How long it has been under way. */
  readonly ageMs: number;
  /** Members that have yet to do their part. */
  readonly waitsFor: readonly string[];
  /**
   * Whether those members are still finishing writes under the old ring, which takes seconds. Otherwise they are copying data,
   * which may take hours.
   */
  readonly isDraining: boolean;
  /** Unreachable members that hold data that has to be copied. */
  readonly absent: readonly string[];
}

/** Samples that had the same series and timestamp as others. */
export interface CollisionFacts {
  /** The number of collisions since the broker started. */
  readonly count: number;
  readonly last: Collision;
  /** One series of each host that several senders write in turn. */
  readonly shared?: readonly Collision[];
}

/** A host that is at a series limit, and the likely cause. */
export interface LimitedHostFacts {
  readonly hostId: string;
  /** The samples that were rejected recently. */
  readonly samples: number;
  /** The metric with the most rejected samples. */
  readonly metric: string;
  /** Its label with the most new values; empty when no label has several. */
  readonly label: string;
  /** A lower bound on the number of values of this label. */
  readonly values: number;
  /** The host's metric with the most stored series; empty when that is not known. */
  readonly largestMetric: string;
}

/** The last refusal of one kind at a limit on connections, and the number of recent ones. */
export interface ConnectionLimitFacts extends ConnectionRefusal {
  readonly count: number;
}
