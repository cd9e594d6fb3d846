import type { CopyCount, IdleSetting, MemberState, StoreScope } from "@mon/cluster";
import type { Collision } from "@mon/intake";
import type { Severity } from "./finding.ts";

/** What {@link findingsFrom} judges by: all that a broker knows of how it, its store and its cluster are. */
export interface HealthFacts {
  /** Why reports are refused now, the store apart; undefined while they are taken. */
  readonly refusal: string | undefined;
  readonly store: StoreFacts;
  readonly clock: ClockFacts;
  /** What is wrong with the list of hosts. */
  readonly hostListProblems: readonly string[];
  /** Hosts whose reports have stopped; undefined where none are watched. */
  readonly silence?: SilenceFacts | undefined;
  /** What is wrong with rules for alerts. */
  readonly ruleProblems: readonly string[];
  /** Problems of all brokers with the notifications of alerts. */
  readonly deliveryProblems?: readonly DeliveryFacts[] | undefined;
  /** Names in the headers of HTTP requests that were refused lately. */
  readonly refusedNames?: readonly RefusedNameFacts[] | undefined;
  readonly collisions?: CollisionFacts | undefined;
  /** Hosts whose new series any broker has recently rejected. */
  readonly limitedHosts?: readonly LimitedHostFacts[] | undefined;
  readonly config?: ConfigFacts | undefined;
  /** Shorter retentions that wait for the end of their grace period: what is shortened, and how much that deletes when. */
  readonly pendingRetentions?: readonly Readonly<Record<"summary" | "consequence", string>>[] | undefined;
  /** Alerts that fire, without silenced ones. */
  readonly alerts?: readonly AlertFacts[] | undefined;
  readonly certificates: readonly CertificateFacts[];
  /** Undefined for a broker that is alone. */
  readonly cluster: ClusterFacts | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** The hosts that this broker should hear from, and does not. */
export interface SilenceFacts {
  /** Hosts that fell silent together, the most first. */
  readonly outages: readonly {
    readonly sinceMs: number;
    readonly hosts: readonly string[];
    /** What they have in common, as `rack=r12`; empty when there is nothing. */
    readonly common: string;
  }[];
  /** Since when nearly no host has reported, so that this broker may be cut off; undefined while hosts do. */
  readonly unheardSinceMs: number | undefined;
  /** The ids under which several machines report. */
  readonly mixed?: readonly string[];
}

/** What an operator should know of the broker's configuration. */
export interface ConfigFacts {
  /** Why it cannot use the newest version, or its changed file. */
  readonly problems: readonly string[];
  /** Changed keys that take effect at the next start. */
  readonly restartKeys: readonly string[];
  /** Values of its flags, variables and file that have no effect, because `monctl config` has set another. */
  readonly overridden: readonly Readonly<Record<"key" | "value" | "source" | "inForce", string>>[];
  /** A version that is rolled back unless it is confirmed. */
  readonly unconfirmed: { readonly version: number; readonly leftMs: number } | undefined;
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

/** A name under which the broker refuses HTTP requests. */
export interface RefusedNameFacts {
  readonly header: "Host" | "Origin";
  /** The header's value, shortened and in printable ASCII. */
  readonly value: string;
  readonly requests: number;
}

/** An alert that fires. */
export interface AlertFacts {
  /** The rule's. */
  readonly name: string;
  readonly severity: Severity;
  /** For people; may be empty. */
  readonly summary: string;
  /** The host that it is about; may be empty. */
  readonly instance: string;
  readonly sinceMs: number;
  /** Whether it is about brokers, and not about hosts. */
  readonly isAboutBroker: boolean;
}

/** How the store of the broker is. */
export interface StoreFacts {
  /** Why it stores nothing now; undefined while it does. */
  readonly unavailable?: string | undefined;
  /** What was lost or cannot be read. */
  readonly damage: readonly string[];
  /** What puts data at risk. */
  readonly warnings?: readonly string[] | undefined;
}

/** What is wrong with the clock of the broker; undefined where nothing is. */
export interface ClockFacts {
  /** By the clocks of the other brokers, or the store's: reports are refused meanwhile. */
  readonly offset: string | undefined;
  /** By the time that was known before, and by what hosts report. */
  readonly doubt: string | undefined;
}

/** A certificate that the broker shows. */
export interface CertificateFacts {
  /** The key of the configuration that names its file. */
  readonly key: string;
  /** From and until when it is valid, in milliseconds since the Unix epoch. */
  readonly beginsAtMs: number;
  readonly endsAtMs: number;
}

/** How the cluster is, as one of its brokers sees it. */
export interface ClusterFacts {
  /** The broker that sees it so. */
  readonly nodeId: string;
  readonly scope: StoreScope;
  /** Whether the log that the brokers agree by can be used here. */
  readonly isLogUsable: boolean;
  /** The leader; undefined while none is known. */
  readonly leaderId: string | undefined;
  /** Why the other brokers refuse this one; undefined while they do not. */
  readonly exclusion: string | undefined;
  readonly members: readonly MemberFacts[];
  /** Keys of this broker's configuration that have no effect. */
  readonly idleSettings: readonly IdleSetting[];
  /** How many copies reports have; undefined where brokers share a store. */
  readonly copies: CopyCount | undefined;
  /** The share of reports, from 0 to 1, that too few brokers answer to store. */
  readonly refusedShare: number;
  /** A change of the ring for which data is being handed over. */
  readonly change: ChangeFacts | undefined;
}

/** How a member is. */
export interface MemberFacts {
  readonly nodeId: string;
  readonly state: MemberState;
  readonly version: string;
  /** Where `monctl` reaches it. */
  readonly agentAddress: string;
  /** How long ago it answered last; undefined for the broker itself, and for one that has left and holds no data. */
  readonly silentMs: number | undefined;
  /** Whether it stores what it is sent. */
  readonly takesReports: boolean;
}

/** A change of the ring that is not done. */
export interface ChangeFacts {
  /** What it is for, as `add mon-4`. */
  readonly wish: string;
  /** How long it has been under way. */
  readonly ageMs: number;
  /** Members that have yet to do their part. */
  readonly waitsFor: readonly string[];
  /** Whether these have yet to finish writes under the old ring, which takes seconds, and not to copy, which may take hours. */
  readonly isDraining: boolean;
  /** Members that hold what is to be copied and do not answer. */
  readonly absent: readonly string[];
}

/** Samples that had the same series and timestamp as others. */
export interface CollisionFacts {
  /** Since the broker started. */
  readonly count: number;
  readonly last: Collision;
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
  /** The number of values that this label has at least. */
  readonly values: number;
  /** The host's metric with the most stored series; empty when that is not known. */
  readonly largestMetric: string;
}
