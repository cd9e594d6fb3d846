import { hash } from "node:crypto";
import { type BrokerConfig, scalingOptionsOf } from "@mon/config";
import {
  type BrokerProvider,
  ClusterScaler,
  orphansOf,
  type ScalingCommand,
  type ScalingFsm,
  type ScalingMembers,
} from "@mon/hostmgr/scaling";
import { type Logger, systemClock } from "@mon/runtime";
import type { AgreedPart } from "../agreement/agreed-log.ts";
import { replicatedParts } from "../agreement/replicated-parts.ts";
import type { ClusterNode } from "../cluster-node.ts";
import { scaledCluster, scaledMembers } from "./scaled-members.ts";

/** What scales a cluster. */
export interface ScalingDeps {
  readonly config: BrokerConfig;
  readonly cluster: ClusterNode;
  /** Undefined when nothing adds or removes brokers. */
  readonly provider: BrokerProvider | undefined;
  readonly logger: Logger;
}

/** How often it is checked whether this broker leads, milliseconds. */
const lookEveryMs = 500;

/**
 * Scales the cluster while this broker leads it, if it is set up by what. The others know all that it decides.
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
  /** That this broker scales in, or begins to. */
  #term: number | undefined;
  #turning: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: ScalingDeps) {
    this.#deps = deps;
    this.#config = deps.config;
    this.#agreed = deps.cluster.part(replicatedParts.scaling);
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
   * Puts in force the numbers of `scaling` and `cluster.replaceAfterMs`; the provider stays. The history of the windows and running
   * actions are kept. Does not throw for a configuration that the schema accepts.
   */
  configure(config: BrokerConfig): void {
    this.#scaler?.configure(scalingOptionsOf(config.scaling));
    this.#config = config;
  }

  /** Brokers that the provider has and the cluster does not know. @throws what the provider says instead */
  async orphans(options: { readonly signal: AbortSignal }): Promise<readonly string[]> {
    if (this.#provider === undefined) return [];
    const { actions } = this.#agreed.machine.state;
    return await orphansOf({ provider: this.#provider, members: this.#members, actions }, options);
  }

  start(): void {
    if (this.#provider !== undefined) this.#timer = setInterval(() => this.#look(), lookEveryMs);
  }

  /** Ends what is under way; the next leader continues it. Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    clearInterval(this.#timer);
    await this.#turning;
    await this.#scaler?.stop();
  }

  #look(): void {
    const status = this.#deps.cluster.raftStatus();
    const term = status?.role === "leader" ? status.term : undefined;
    if (term === this.#term) return;
    this.#term = term;
    this.#turning = this.#turning.then(() => this.#turn(term));
  }

  /** Begins to scale in a term, or ends it. */
  async #turn(term: number | undefined): Promise<void> {
    await this.#scaler?.stop();
    this.#scaler = undefined;
    if (term === undefined || term !== this.#term) return;
    try {
      // Answered once all entries of earlier terms are applied: before that an action may be further than it seems.
      await this.#deps.cluster.read({ signal: this.#stopped.signal });
    } catch {
      // It leads no longer, or has no majority: the next look finds out.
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
            logger.info({ nodeId, state, failure }, "a broker comes or goes");
          } else if (command.kind === "decide") {
            const { current, desired, reasons } = command.decision;
            logger.info({ current, desired, reasons }, "decided how many brokers there are to be");
          }
        },
        // A cluster that was recovered is another one, and may be on the same machines as what is left of the first.
        nameOf: (begun) => `scaled-${hash("sha256", cluster.clusterId).slice(0, 6)}-${begun + 1}`,
        stepDown: (options) => cluster.transferLeadership(undefined, options),
        onFault: (error, action) =>
          logger.warn({ err: error, nodeId: action?.nodeId }, "scaling action failed"),
      },
      scalingOptionsOf(this.#config.scaling),
    );
  }
}
