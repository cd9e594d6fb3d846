import type { ConnectRouter } from "@connectrpc/connect";
import {
  type Admission,
  type Candidate,
  DuplicateFinder,
  type ElectionLog,
  electionLimits,
  type HaFacts,
  HaTracker,
  pairsAmong,
  type ReplicaWrite,
  type SeriesWriter,
  SeriesWriters,
  type Sighting,
  Sightings,
  type StoredRange,
} from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { HaPeerService } from "@mon/proto/internal";
import type { Routes } from "@mon/rpc";
import { callPeers, type MemberGate, type PeerCluster, peersOf, servePeers } from "@mon/rpc";
import { addCounter, addGauges, type Logger, Recurring } from "@mon/runtime";
import type { Registry } from "prom-client";
import { loadWriters, saveWriters } from "./writers-file.ts";

type HaSettings = NonNullable<BrokerConfig["ha"]>;

interface HaNodeDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: PeerCluster<typeof HaPeerService> | undefined;
  readonly log: ElectionLog;
  readonly settings: HaSettings;
  /** See `HaPairs.labelsSinceMs`. */
  readonly labelsSinceMs: () => Promise<number | undefined>;
  /** Where the writers of series are kept over a restart; undefined without a data directory. */
  readonly file: string | undefined;
  readonly now: () => number;
  readonly monotonicNow: () => number;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** A renewal that was sent to a failed leader must be repeated well before other brokers consider its replica silent. */
const claimTimeoutMs = 2_000;
/** Renewals are recorded at this interval, in one command for all groups. */
const flushIntervalMs = 1_000;
/** The status must stay quick while another broker hangs. */
const peerTimeoutMs = 500;
/** How long the status mentions a write that had no election. */
const listedMs = 600_000;
/** A write waits for this long to learn whether other brokers store its series. */
const questionTimeoutMs = 2_000;
const questionSeriesMax = 10_000;
const replicaNamesMax = 2 * electionLimits.groups;

/** Runs a broker's {@link HaTracker}: records its claims in the background, and reports on HA pairs. */
export class HaNode {
  readonly #deps: HaNodeDeps;
  readonly #tracker: HaTracker;
  readonly #sightings: Sightings;
  readonly #flushes = new Recurring(() => this.#flush(), flushIntervalMs);
  /** The replicas that have written to this broker, the most recent last. */
  readonly #replicaNames = new Set<string>();
  /** The groups that had an election before this broker started, and wrote right after the start. */
  readonly #resumedGroups = new Set<string>();
  readonly #writers: SeriesWriters;
  readonly #duplicates: DuplicateFinder;
  #startedAtMs = Number.NEGATIVE_INFINITY;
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
      untracked: () => this.#noteUntracked(),
    });
    this.#writers = new SeriesWriters(deps.monotonicNow);
    this.#duplicates = new DuplicateFinder({
      writers: this.#writers,
      ask: (series) => this.#askBrokers(series),
      failoverTimeoutMs: () => this.#settings.failoverTimeoutMs,
    });
  }

  async start(): Promise<void> {
    const { file, monotonicNow } = this.#deps;
    if (file !== undefined) this.#writers.restore(await loadWriters(file));
    this.#startedAtMs = monotonicNow();
    this.#flushes.wake();
  }

  /** Records the last claims, unless the log is failing, and saves the writers of series. */
  async stop(): Promise<void> {
    const { file, logger } = this.#deps;
    await this.#flushes.stop();
    if (!this.#isFailing) await this.#flush();
    const saved = this.#writers.save();
    if (file !== undefined && saved.length > 0)
      await saveWriters(file, saved).catch((err: unknown) =>
        logger.warn({ err }, "could not save which replicas of HA pairs send which series"),
      );
  }

  labelsSinceMs(): Promise<number | undefined> {
    return this.#deps.labelsSinceMs();
  }

  get settings(): HaSettings {
    return this.#settings;
  }

  configure({ ha = this.#settings }: BrokerConfig): void {
    if (JSON.stringify(ha) === JSON.stringify(this.#settings)) return;
    this.#sightings.clear();
    this.#settings = ha;
  }

  admit(write: ReplicaWrite): Admission | undefined {
    const names = this.#replicaNames;
    names.delete(write.replica);
    if (write.replica.length <= electionLimits.replicaLength) names.add(write.replica);
    if (names.size > replicaNamesMax) names.delete(names.values().next().value!);
    if (this.#isStarting) this.#noteResumption(write.group);
    return this.#tracker.admit(write);
  }

  async findDuplicates(
    { group, replica, oldestMs }: ReplicaWrite,
    candidates: readonly Candidate[],
  ): Promise<(StoredRange | undefined)[] | undefined> {
    const ranges = await this.#duplicates.find(replica, this.#tracker.termsOf(group).at(-1), candidates);
    // After a crash this broker knows no series, and the elected replica is about to send the same backlog.
    const isEarly =
      this.#isStarting &&
      this.#resumedGroups.has(group) &&
      this.#deps.now() - oldestMs > this.#settings.failoverTimeoutMs;
    return isEarly && candidates.some(({ series }) => !this.hasStored(series)) ? undefined : ranges;
  }

  stored(writer: SeriesWriter): void {
    // A timestamp in the future would keep the other replicas from storing the series until then.
    const newestMs = Math.min(writer.newestMs, this.#deps.now());
    const isAdded = this.#writers.add(newestMs < writer.newestMs ? { ...writer, newestMs } : writer);
    if (!isAdded) this.#noteUntracked();
  }

  hasStored(series: number): boolean {
    return this.#writers.get(series) !== undefined;
  }

  /** Returns the replicas that were ever elected, and those that any broker has seen. */
  async replicaNames(): Promise<ReadonlySet<string>> {
    const elected = [...this.#deps.log.state.groups.values()].flat().map(({ replica }) => replica);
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
      hasUntracked: all.some(({ hasUntracked }) => hasUntracked),
    };
  }

  peerRoutes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, HaPeerService, {
      listSightings: () => this.#ownSightings(),
      findSeriesWriters: ({ series }) => ({ writers: series.flatMap((one) => this.#writers.get(one) ?? []) }),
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
      "Samples of HA pairs that were acknowledged and discarded, because another replica stores their series.",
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
      "Writes of replicas that were stored without an election, because of the limits on groups and series.",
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

  #noteUntracked(): void {
    this.#counts.untracked++;
    this.#untrackedAtMs = this.#deps.monotonicNow();
  }

  /** The length of this period is twice Prometheus's longest delay between retries, with the default timeout. */
  get #isStarting(): boolean {
    return this.#deps.monotonicNow() - this.#startedAtMs < this.#settings.failoverTimeoutMs / 3;
  }

  #noteResumption(group: string): void {
    const { now, monotonicNow } = this.#deps;
    const startMs = now() - (monotonicNow() - this.#startedAtMs);
    if ((this.#tracker.termsOf(group).at(-1)?.writtenAtMs ?? startMs) < startMs)
      this.#resumedGroups.add(group);
  }

  async #askBrokers(all: readonly number[]): Promise<SeriesWriter[]> {
    const peers = peersOf(this.#deps.cluster, HaPeerService);
    const signal = AbortSignal.timeout(questionTimeoutMs);
    const found: SeriesWriter[][] = [];
    for (let at = 0; at < all.length && !signal.aborted; at += questionSeriesMax) {
      const series = all.slice(at, at + questionSeriesMax);
      const { responses } = await callPeers(
        peers,
        { timeoutMs: questionTimeoutMs },
        (peer, { nodeId, options }) => peer.findSeriesWriters({ nodeId, series }, options),
      );
      for (const { writers } of responses) found.push(writers);
    }
    return found.flat();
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
    return {
      replicas: [...this.#replicaNames],
      sightings: this.#sightings.recent(),
      hasUntracked: this.#deps.monotonicNow() - this.#untrackedAtMs < listedMs,
    };
  }

  async #flush(): Promise<void> {
    try {
      await this.#tracker.flush({ signal: AbortSignal.timeout(claimTimeoutMs) });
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
