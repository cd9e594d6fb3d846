import type { Clock } from "@mon/base";
import type { CheckSchedulerOptions } from "../checks/check-scheduler.ts";
import type { CheckSpec } from "../checks/check-spec.ts";
import type { CheckResult } from "../checks/check-state.ts";
import type { ProberDoubtOptions } from "../checks/prober-doubt.ts";
import type { Probes } from "../checks/probes.ts";
import type { Confirmer, SecondOpinionOptions } from "../checks/second-opinion.ts";
import type { FormerRhythm, SilenceDetectorOptions } from "../silence/silence-detector.ts";
import type { Host } from "./host.ts";
import type { HostRecord } from "./host-record.ts";
import type { HostRegistryOptions } from "./host-registry.ts";
import type { OwnerOf } from "./host-share.ts";
import type { HostWriterOptions } from "./host-writer.ts";
import type { HostsCommand } from "./hosts-command.ts";
import type { MassFailureGuardOptions } from "./mass-failure-guard.ts";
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
  /** Asks other brokers about a host. Without it, a monitor whose own network seems broken marks no host as down. */
  readonly confirmer?: Confirmer | undefined;
  /** The longest delay of the event loop since the last call, in milliseconds. */
  readonly loopLagMs?: (() => number) | undefined;
  /** Whether this broker can reach all other brokers that hosts may report to. By default, it is assumed to. */
  readonly canHear?: (() => boolean) | undefined;
  /** Returns a host's reporting pattern as saved before this broker restarted; see {@link HostMonitor.rhythms}. */
  readonly formerRhythm?: ((key: string) => FormerRhythm | undefined) | undefined;
  /** Called with each result of a check. Must not throw. */
  readonly checked?: ((key: string, result: CheckResult) => void) | undefined;
  /** Sends a host's state to the broker that watches it from now on. Must not throw. */
  readonly handOver?: ((to: string, key: string, handover: HostHandover) => void) | undefined;
}

export interface HostMonitorOptions {
  readonly registry?: HostRegistryOptions;
  readonly scheduler?: Partial<CheckSchedulerOptions>;
  readonly guard?: Partial<MassFailureGuardOptions>;
  readonly doubt?: Partial<ProberDoubtOptions>;
  readonly opinions?: Partial<SecondOpinionOptions>;
  readonly writer?: HostWriterOptions;
  readonly silence?: Partial<SilenceDetectorOptions>;
}
