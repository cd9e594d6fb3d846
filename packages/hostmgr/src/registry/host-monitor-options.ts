import type { Clock } from "@mon/base/internal";
import type { CheckSchedulerOptions } from "../checks/check-scheduler.ts";
import type { CheckSpec } from "../checks/check-spec.ts";
import type { CheckResult } from "../checks/check-state.ts";
import type { Probes } from "../checks/probes.ts";
import type { Confirmer, SecondOpinionOptions } from "../checks/second-opinion.ts";
import type { PeerCounts } from "../decision/broker-condition.ts";
import type { FormerRhythm, SilenceOptions } from "../silence/report-deadlines.ts";
import type { SenderProgress, SenderQuestion } from "../silence/sender-waits.ts";
import type { Host } from "./host.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistryOptions, RegistryTransition } from "./host-registry.ts";
import type { OwnerOf } from "./host-share.ts";
import type { HostWriterOptions } from "./host-writer.ts";
import type { HostsCommand } from "./hosts-command.ts";
import type { HostHandover } from "./takeover.ts";

export interface HostMonitorDeps {
  readonly clock: Clock;
  readonly probes: Probes;
  /** This broker's id on the ring. */
  readonly self: string;
  readonly ownerOf: OwnerOf;
  /** The checks of a host. */
  readonly checksOf: (host: Host) => readonly CheckSpec[];
  /** The replicated records of hosts. */
  readonly agreed: { record(key: string): HostRecord | undefined; records(): Iterable<HostRecord> };
  /** Replicates a command. Resolves once it is applied on this broker, and rejects if the outcome is unknown. */
  readonly propose: (command: HostsCommand) => Promise<void>;
  /** Counts the other brokers that watch hosts. By default there is one if `confirmer` is set, and it is reachable. */
  readonly peers?: (() => PeerCounts) | undefined;
  /** Asks other brokers about a host that does not respond to this broker's checks. */
  readonly confirmer?: Confirmer | undefined;
  /** The longest delay of the event loop since the last call, in milliseconds. */
  readonly loopLagMs?: (() => number) | undefined;
  /** Whether this broker is able to receive reports. By default, it is assumed to be. */
  readonly canHear?: (() => boolean) | undefined;
  /**
   * Returns whether a host's reports may be overdue only because nothing has scraped it. Such a host stays suspect, unless it has an
   * agent of its own or a failing check. By default, this applies to no host.
   */
  readonly isUnscraped?: ((key: string, overdueMs: number, intervalMs: number) => boolean) | undefined;
  /**
   * Asks all brokers how far the senders of some hosts have got, and resolves with the progress by host key. It must not reject. Without
   * it, every host is judged as if it reported directly.
   */
  readonly senderProgress?:
    | ((questions: readonly SenderQuestion[]) => Promise<ReadonlyMap<string, SenderProgress>>)
    | undefined;
  /** Returns whether a late or failing host may be about to retire. It stays suspect meanwhile, so the caller must limit that time. */
  readonly mayRetire?: ((host: Host) => boolean) | undefined;
  /** Returns a host's reporting pattern as saved before this broker restarted; see {@link HostMonitor.rhythms}. */
  readonly formerRhythm?: ((key: string) => FormerRhythm | undefined) | undefined;
  /** Called with the transitions of the hosts that this broker watches. Unlike a subscriber, it misses none. Must not throw. */
  readonly changed?: ((transitions: readonly RegistryTransition[]) => void) | undefined;
  /** Called with each result of a check. Must not throw. */
  readonly checked?: ((key: string, result: CheckResult) => void) | undefined;
  /** Sends a host's state to the broker that watches it from now on. Must not throw. */
  readonly handOver?: ((to: string, key: string, handover: HostHandover) => void) | undefined;
}

export interface HostMonitorOptions {
  readonly registry?: HostRegistryOptions;
  readonly scheduler?: Partial<CheckSchedulerOptions>;
  readonly opinions?: Partial<SecondOpinionOptions>;
  readonly writer?: HostWriterOptions;
  readonly silence?: Partial<SilenceOptions>;
}
