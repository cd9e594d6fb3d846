import { hash } from "node:crypto";
import { systemClock } from "@mon/base/node";
import { type BrokerConfig, scalingOptionsOf } from "@mon/config";
import { orphansOf } from "@mon/hostmgr/internal";
import {
  type BrokerProvider,
  ClusterScaler,
  type ScalingCommand,
  type ScalingFsm,
  type ScalingMembers,
} from "@mon/hostmgr/scaling";
import type { Logger } from "@mon/runtime";
import { scalingPart } from "@mon/shared-state";
import type { AgreedPart } from "../agreement/agreed-log.ts";
import type { ClusterMember } from "../cluster-member.ts";
import { scaledCluster, scaledMembers } from "./scaled-members.ts";

/** The dependencies of {@link Scaling}. */
export interface ScalingDeps {
  readonly config: BrokerConfig;
  readonly cluster: ClusterMember;
  /** Undefined when nothing adds or removes brokers. */
  readonly provider: BrokerProvider | undefined;
  readonly logger: Logger;
}

/** How often it is checked whether this broker leads, milliseconds. */
const checkEveryMs = 500;

/**
 * Runs the scaler while this broker is the leader, if a provider is configured. Its decisions are replicated to all members.
 *
 * made → following ⇄ scaling → stopped
 */
export class Scaling {
  readonly #deps: ScalingDeps;
  readonly #agreed: AgreedPart<ScalingFsm, ScalingCommand, never>;
  readonly #members: ScalingMembers;
  readonly #provider: BrokerProvider | undefined;
  readonly #stopped = new AbortController();
  #config: BrokerConfig;
  #scaler: ClusterScaler | undefined;
  /** The Raft term in which this broker is scaling or starting to, or undefined while it does not lead. */
  #term: number | undefined;
  #turning: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: ScalingDeps) {
    this.#deps = deps;
    this.#config = deps.config;
    this.#agreed = deps.cluster.consensus.part(scalingPart);
    this.#members = scaledMembers(deps.cluster);
    this.#provider = deps.provider;
  }

  /** Whether anything adds and removes brokers. */
  get isOn(): boolean {
    return this.#provider !== undefined;
  }

  /** The settings in force. */
  get settings(): BrokerConfig["scaling"] {
    return this.#config.scaling;
  }

  /**
   * Applies new values of `scaling` and `cluster.replaceAfterMs`. The provider, the history of the windows and running actions
   * are kept. It does not throw for a configuration that the schema accepts.
   */
  configure(config: BrokerConfig): void {
    this.#scaler?.configure(scalingOptionsOf(config.scaling));
    this.#config = config;
    this.#warnOfUnreachableTarget();
  }

  /** Lists the brokers that the provider has but the cluster does not know. @throws the provider's error */
  async orphans(options: { readonly signal: AbortSignal }): Promise<readonly string[]> {
    if (this.#provider === undefined) return [];
    const { actions } = this.#agreed.machine.state;
    return await orphansOf({ provider: this.#provider, members: this.#members, actions }, options);
  }

  start(): void {
    this.#warnOfUnreachableTarget();
    if (this.#provider !== undefined) this.#timer = setInterval(() => this.#checkLeadership(), checkEveryMs);
  }

  /** Stops scaling. The next leader continues any action in progress. It is idempotent, and safe to call before `start`. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    clearInterval(this.#timer);
    await this.#turning;
    await this.#scaler?.stop();
  }

  #warnOfUnreachableTarget(): void {
    const { targetConnections, tolerancePercent } = this.#config.scaling;
    const { connectionsMax } = this.#config.limits;
    if (!this.isOn || targetConnections * (1 + tolerancePercent / 100) < connectionsMax) return;
    this.#deps.logger.warn(
      { targetConnections, connectionsMax },
      "agents are refused before their connections add a broker: lower scaling.targetConnections, or raise limits.connectionsMax",
    );
  }

  #checkLeadership(): void {
    const status = this.#deps.cluster.consensus.raftStatus();
    const term = status?.role === "leader" ? status.term : undefined;
    if (term === this.#term) return;
    this.#term = term;
    this.#turning = this.#turning.then(() => this.#turn(term));
  }

  /** Stops the current scaler, and starts a new one if this broker leads in `term`. */
  async #turn(term: number | undefined): Promise<void> {
    await this.#scaler?.stop();
    this.#scaler = undefined;
    if (term === undefined || term !== this.#term) return;
    try {
      // The read completes once all entries of earlier terms are applied. Before that, the state of an action could be stale.
      await this.#deps.cluster.consensus.read({ signal: this.#stopped.signal });
    } catch {
      // This broker has lost the leadership or its majority. The next check tries again.
      this.#term = undefined;
      return;
    }
    this.#scaler = this.#createScaler(this.#provider!);
    this.#scaler.start();
  }

  #createScaler(provider: BrokerProvider): ClusterScaler {
    const { cluster, logger } = this.#deps;
    return new ClusterScaler(
      {
        clock: systemClock,
        provider,
        members: this.#members,
        cluster: () => scaledCluster(cluster, this.#config.cluster.replaceAfterMs),
        state: () => this.#agreed.machine.state,
        propose: async (command, options) => {
          await this.#agreed.propose(command, options);
          if (command.kind === "advance") {
            const { nodeId, state, failure } = command.action;
            logger.info({ nodeId, state, failure }, "scaling action advanced");
          } else if (command.kind === "decide") {
            const { current, desired, reasons } = command.decision;
            logger.info({ current, desired, reasons }, "decided the desired number of brokers");
          }
        },
        // The name includes the cluster id, because a recovered cluster may share machines with what is left of the old one.
        nameOf: (begun) => `scaled-${hash("sha256", cluster.clusterId).slice(0, 6)}-${begun + 1}`,
        stepDown: (options) => cluster.consensus.transferLeadership(undefined, options),
        onFault: (error, action) =>
          logger.warn({ err: error, nodeId: action?.nodeId }, "scaling action failed"),
      },
      scalingOptionsOf(this.#config.scaling),
    );
  }
}
