import type { ConnectRouter } from "@connectrpc/connect";
import {
  type Admission,
  type AskBrokers,
  type ElectionLog,
  electionLimits,
  type HaFacts,
  HaTracker,
  pairsAmong,
  type ReplicaWrite,
  type Sighting,
  Sightings,
  TargetElections,
  type TargetWrite,
} from "@mon/cluster/internal-ha";
import type { BrokerConfig } from "@mon/config";
import { HaPeerService } from "@mon/proto";
import type { Routes } from "@mon/rpc";
import { callPeers, type MemberGate, type PeerCluster, peersOf, servePeers } from "@mon/rpc/internal";
import { addCounter, addGauges, type Logger, Recurring } from "@mon/runtime";
import type { Registry } from "prom-client";

type HaSettings = NonNullable<BrokerConfig["ha"]>;

interface HaNodeDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof HaPeerService> | undefined;
  readonly log: ElectionLog;
  readonly settings: HaSettings;
  readonly now: () => number;
  readonly monotonicNow: () => number;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Renewals are recorded at this interval, in one command for all groups. */
const flushIntervalMs = 1_000;
/** The status must stay quick while another broker hangs. */
const peerTimeoutMs = 500;
/** How long the status mentions a write that had no election. */
const listedMs = 600_000;
const checkIntervalMs = 1_000;
const checkTimeoutMs = 5_000;
const lossesMax = 3;
const replicaNamesMax = 2 * electionLimits.groups;

/** Runs a broker's {@link HaTracker}: records its claims in the background, and reports on HA pairs. */
export class HaNode {
  readonly #deps: HaNodeDeps;
  readonly #tracker: HaTracker;
  readonly #sightings: Sightings;
  readonly #flushes = new Recurring(() => this.#flush(), flushIntervalMs);
  readonly #checks = new Recurring(
    (signal) => this.#targets.check(this.#askBrokers(signal)),
    checkIntervalMs,
  );
  /** The replicas that have written to this broker, the most recent last. */
  readonly #replicaNames = new Set<string>();
  #targets: TargetElections;
  readonly #counts = { discarded: 0, failovers: 0, untracked: 0 };
  #settings: HaSettings;
  #untrackedAtMs = Number.NEGATIVE_INFINITY;
  /** When a renewal last began a flush. The renewals that follow it closely wait for the next one. */
  #wokenAtMs = Number.NEGATIVE_INFINITY;
  #isFailing = false;

  constructor(deps: HaNodeDeps) {
    this.#deps = deps;
    this.#settings = deps.settings;
    this.#sightings = new Sightings(deps.monotonicNow);
    this.#tracker = new HaTracker({
      log: deps.log,
      now: () => Math.round(deps.now()),
      failoverTimeoutMs: () => this.#settings.failoverTimeoutMs,
      claimed: (isUrgent) => {
        const nowMs = deps.monotonicNow();
        if (this.#isFailing || (!isUrgent && nowMs - this.#wokenAtMs < flushIntervalMs)) return;
        if (!isUrgent) this.#wokenAtMs = nowMs;
        this.#flushes.wake();
      },
      failedOver: (event) => {
        this.#counts.failovers++;
        deps.logger.info(event, "elected another replica of an HA pair");
      },
      untracked: () => {
        this.#counts.untracked++;
        this.#untrackedAtMs = deps.monotonicNow();
      },
    });
    this.#targets = this.#createTargetElections();
  }

  start(): void {
    this.#checks.wake();
    this.#flushes.wake();
  }

  /** Records the last claims, unless the log is failing. */
  async stop(): Promise<void> {
    await Promise.all([this.#flushes.stop(), this.#checks.stop()]);
    if (!this.#isFailing) await this.#flush();
  }

  get settings(): HaSettings {
    return this.#settings;
  }

  configure({ ha = this.#settings }: BrokerConfig): void {
    if (JSON.stringify(ha) === JSON.stringify(this.#settings)) return;
    this.#sightings.clear();
    this.#targets = this.#createTargetElections();
    this.#settings = ha;
  }

  admit(write: ReplicaWrite): Admission | undefined {
    const names = this.#replicaNames;
    names.delete(write.replica);
    if (write.replica.length <= electionLimits.replicaLength) names.add(write.replica);
    if (names.size > replicaNamesMax) names.delete(names.values().next().value!);
    return this.#tracker.admit(write);
  }

  admitTarget(write: TargetWrite, ofGroup: Admission): Admission | undefined {
    return this.#targets.admit(write, ofGroup);
  }

  /** Returns the replicas that were ever elected, and those that any broker has seen. */
  async replicaNames(): Promise<ReadonlySet<string>> {
    const elected = [...this.#deps.log.groups.values()].flat().map(({ replica }) => replica);
    return new Set([...elected, ...(await this.#allSightings()).flatMap(({ replicas }) => replicas)]);
  }

  discarded(count: number): void {
    this.#counts.discarded += count;
  }

  sighted(sighting: Sighting): void {
    this.#sightings.add(sighting);
  }

  async facts(): Promise<HaFacts> {
    const all = await this.#allSightings();
    return {
      ...this.#settings,
      unconfigured: pairsAmong(all.flatMap(({ sightings }) => sightings)),
      losses: all.flatMap(({ losses }) => losses),
      hasUntracked: all.some(({ hasUntracked }) => hasUntracked),
    };
  }

  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, HaPeerService, {
      listSightings: () => this.#ownSightings(),
      findStoredTargets: ({ questions }) => ({
        targets: questions.map((question) => this.#targets.respond(question)),
      }),
    });
  }

  get routes(): Routes {
    return {
      "GET /api/v1/status/ha": async (_, response) => {
        const groups = this.#tracker.activeGroups().map(({ group, terms }) => ({
          group,
          elected: terms.at(-1)!.replica,
          lastWrite: new Date(terms.at(-1)!.writtenAtMs),
          terms: terms.map(({ replica, fromMs, newestMs }) => ({
            replica,
            from: new Date(fromMs),
            newest: new Date(newestMs),
          })),
        }));
        response.writeHead(200, { "content-type": "application/json", "cache-control": "no-store" });
        response.end(JSON.stringify({ status: "success", data: { groups } }));
      },
    };
  }

  addMetrics(registry: Registry): void {
    const counts = this.#counts;
    addCounter(
      registry,
      "mon_ha_discarded_samples_total",
      "Samples of HA pairs that were acknowledged and discarded, because their replica was not elected.",
      () => counts.discarded,
    );
    addCounter(
      registry,
      "mon_ha_failovers_total",
      "Times that this broker elected another replica of an HA pair.",
      () => counts.failovers,
    );
    addCounter(
      registry,
      "mon_ha_untracked_writes_total",
      "Writes of replicas that were stored without an election, because of the limits on groups.",
      () => counts.untracked,
    );
    const elected = {
      name: "mon_ha_elected_last_write_timestamp_seconds",
      help: "When the elected replica of each group last wrote to any broker.",
      // A label named `replica` could be the replica label of the pair that scrapes this broker.
      labelNames: ["group", "elected"],
    };
    addGauges(registry, elected, () =>
      this.#tracker.activeGroups().map(({ group, terms }) => {
        const { replica, writtenAtMs } = terms.at(-1)!;
        return [{ group, elected: replica }, writtenAtMs / 1_000] as const;
      }),
    );
  }

  #createTargetElections(): TargetElections {
    const { now, monotonicNow } = this.#deps;
    const failoverTimeoutMs = (): number => this.#settings.failoverTimeoutMs;
    return new TargetElections(this.#tracker, {
      now: () => Math.round(now()),
      monotonicNow,
      failoverTimeoutMs,
    });
  }

  #askBrokers(signal: AbortSignal): AskBrokers {
    return async (questions) => {
      // A member that is down is not called, and stores nothing. One that is slow, or runs an older release, may store the target.
      let calls = 0;
      const peers = peersOf(this.#deps.cluster, HaPeerService);
      const { responses } = await callPeers(
        peers,
        { timeoutMs: checkTimeoutMs, signal },
        (peer, { nodeId, options }) => {
          calls++;
          return peer.findStoredTargets({ nodeId, questions }, options);
        },
      );
      return responses.length === calls ? responses.map(({ targets }) => targets) : undefined;
    };
  }

  /** Combines what all brokers have seen, because each replica may write to a different one. */
  async #allSightings() {
    const peers = peersOf(this.#deps.cluster, HaPeerService);
    const { responses } = await callPeers(peers, { timeoutMs: peerTimeoutMs }, (peer, { nodeId, options }) =>
      peer.listSightings({ nodeId }, options),
    );
    return [this.#ownSightings(), ...responses];
  }

  #ownSightings() {
    const losses = this.#targets.losses().sort((a, b) => Number(a.isElected) - Number(b.isElected));
    return {
      losses: losses.slice(0, lossesMax),
      replicas: [...this.#replicaNames],
      sightings: this.#sightings.recent(),
      hasUntracked: this.#deps.monotonicNow() - this.#untrackedAtMs < listedMs,
    };
  }

  async #flush(): Promise<void> {
    try {
      await this.#tracker.flush();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        this.#deps.logger.warn(
          { reason: Object(error).message },
          "could not record the elections of HA pairs: this broker elects on its own meanwhile",
        );
      this.#isFailing = true;
    }
  }
}
