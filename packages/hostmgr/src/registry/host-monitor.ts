import { assertOptionNames, type Timer } from "@mon/base/internal";
import { CheckScheduler, type CheckSchedulerStats } from "../checks/check-scheduler.ts";
import type { CheckResult } from "../checks/check-state.ts";
import { HostChecks } from "../checks/host-checks.ts";
import { SecondOpinions } from "../checks/second-opinion.ts";
import { BrokerCondition } from "../decision/broker-condition.ts";
import { type Doubt, FailingHosts, type GuardAlarm } from "../decision/failing-hosts.ts";
import type { HeardReport, KeptRhythm } from "../silence/report-deadlines.ts";
import { defaultSilenceOptions } from "../silence/report-deadlines.ts";
import {
  type Host,
  type HostProfile,
  type HostSighting,
  type HostSource,
  isHealth,
  type Maintenance,
} from "./host.ts";
import { HostAdmission } from "./host-admission.ts";
import type { HostMonitorDeps, HostMonitorOptions } from "./host-monitor-options.ts";
import { type HostPage, type HostQuery, pageOf } from "./host-page.ts";
import { isHistoryOnly, profileAfter } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import { HostRegistry, type RegistryTransition } from "./host-registry.ts";
import { HostShare, type OwnerOf } from "./host-share.ts";
import { HostWriter, type HostWriterStats } from "./host-writer.ts";
import { MonitorClock } from "./monitor-clock.ts";
import { ReportTracker } from "./report-tracker.ts";
import { type MachineIdentity, SeriesEvidence } from "./series-evidence.ts";
import type { HostHandover } from "./takeover.ts";
import { type FeedItem, type FeedStats, TransitionFeed, type WatchOptions } from "./transition-feed.ts";

export interface HostMonitorStats {
  /** Known hosts. */
  readonly hosts: number;
  /** Hosts that this broker watches. */
  readonly mine: number;
  /** Hosts that could be down, but that this broker does not know because the registry is full of machines. At most 10,000. */
  readonly unwatched: number;
  readonly checks: CheckSchedulerStats;
  readonly writer: HostWriterStats;
  readonly feed: FeedStats;
}

/** The limit on handovers that are kept until this broker sees the ring change. Beyond it, the replicated record is used. */
const earlyMax = 20_000;
/** How long records of a deleted host are ignored, in milliseconds, because they may have been proposed before the deletion. */
const goneMs = 60_000;
/** How long a host stays flagged as mixed (several machines report under its id), in milliseconds. It is renewed halfway. */
const mixedMs = 1_800_000;
/** A heartbeat that arrives this soon after an agent's last one may have been sent before it, in milliseconds. */
const overtakenMs = 1_000;
/** The interval at which updated hosts are evaluated. */
const tickMs = 1_000;
/** All hosts are evaluated once in this many ticks, which finds overdue heartbeats and expired leases. */
const ticksPerSweep = 5;
/** For how long {@link HostMonitor.force} applies, in milliseconds. */
const forcedMs = 120_000;
/** A longer delay of the event loop may have caused timeouts, in milliseconds. */
const loopLagMsMax = 200;

/**
 * Watches a broker's share of the hosts: it runs their checks, decides their states, publishes changes, and replicates the
 * records that all brokers need. For the hosts of other brokers, it has only the replicated records.
 *
 * The {@link HostRegistry} holds the hosts, the `ReportTracker` finds those that are overdue, `decideDown` decides whether a failing
 * host is down or only suspect, and the `HostWriter` replicates their records.
 *
 * created → running → stopped.
 */
export class HostMonitor {
  readonly #deps: HostMonitorDeps;
  readonly #clock: MonitorClock;
  readonly #registry: HostRegistry;
  readonly #admission: HostAdmission;
  readonly #share: HostShare;
  readonly #scheduler: CheckScheduler;
  readonly #checks: HostChecks;
  readonly #condition: BrokerCondition;
  readonly #failing: FailingHosts;
  readonly #opinions: SecondOpinions | undefined;
  readonly #reports: ReportTracker;
  readonly #writer: HostWriter;
  readonly #evidence = new SeriesEvidence();
  readonly #feed = new TransitionFeed();
  /** Hosts that were updated since their last evaluation. */
  readonly #updated = new Set<string>();
  /** Deleted hosts that may still have a replicated record, with the time of the deletion. */
  readonly #gone = new Map<string, number>();
  /** Handovers from brokers that learned of a change of the ring before this one. */
  readonly #early = new Map<string, HostHandover>();
  #forcedUntilMs = Number.NEGATIVE_INFINITY;
  #ticks = 0;
  #timer: Timer | undefined;
  #scanTimer: Timer | undefined;
  #state: "created" | "running" | "stopped" = "created";

  constructor(deps: HostMonitorDeps, options: HostMonitorOptions = {}) {
    assertOptionNames("HostMonitor", options, ["registry", "scheduler", "opinions", "writer", "silence"]);
    const { self, ownerOf, confirmer, agreed, propose, checksOf, formerRhythm } = deps;
    const silence = { ...defaultSilenceOptions, ...options.silence };
    const clock = new MonitorClock(deps.clock);
    const registry = new HostRegistry(options.registry, (key) => {
      if (this.isMine(key)) this.#updated.add(key);
    });
    const condition = new BrokerCondition(clock.monotonicNow(), silence.scanMs, silence);
    const opinions = confirmer && new SecondOpinions(confirmer, () => clock.monotonicNow(), options.opinions);
    this.#deps = deps;
    this.#clock = clock;
    this.#registry = registry;
    this.#share = new HostShare(self, ownerOf);
    this.#admission = new HostAdmission({
      clock,
      registry,
      share: this.#share,
      peers: () => deps.peers?.().all ?? 0,
      isRecorded: (key) => agreed.record(key) !== undefined,
      evict: (key) => (this.isMine(key) ? this.unsee(key, "report") : registry.disinherit(key)),
    });
    this.#condition = condition;
    this.#opinions = opinions;
    this.#failing = new FailingHosts(
      {
        clock,
        registry,
        condition,
        checksOf,
        opinions,
        isUnscraped: deps.isUnscraped,
        senderStateOf: (key) => this.#reports.senderStateOf(key),
        mayRetire: deps.mayRetire,
      },
      silence.silentHostsMin,
    );
    this.#scheduler = new CheckScheduler(
      { clock: deps.clock, checked: (key, result) => this.#checked(key, result) },
      options.scheduler,
    );
    this.#checks = new HostChecks(this.#scheduler, deps.probes, deps.clock);
    this.#writer = new HostWriter(
      {
        isOwn: (key) => this.#share.owns(key),
        host: (key) => registry.host(key),
        agreed: (key) => agreed.record(key),
        propose,
      },
      clock.monotonicNow(),
      options.writer,
    );
    this.#reports = new ReportTracker(
      {
        clock,
        registry,
        writer: this.#writer,
        condition,
        formerRhythm,
        senderProgress: deps.senderProgress,
        isUnscraped: deps.isUnscraped,
        updated: (key) => this.#updated.add(key),
        ended: (key) => this.unsee(key, "report"),
      },
      silence,
    );
  }

  get state(): "created" | "running" | "stopped" {
    return this.#state;
  }

  /** Starts from the replicated records. */
  start(): void {
    if (this.#state !== "created") return;
    this.#state = "running";
    this.#observe();
    this.agreedOn(undefined);
    this.#scheduler.start();
    this.#arm();
    this.#armScan();
  }

  /**
   * Cancels running checks and requests, and ends all subscriptions. Changes that were not replicated yet are dropped; the next
   * owner detects them itself. Idempotent.
   */
  async stop(): Promise<void> {
    this.#state = "stopped";
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#scanTimer?.cancel();
    this.#scanTimer = undefined;
    this.#feed.close();
    await Promise.all([this.#scheduler.stop(), this.#opinions?.stop()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Whether this broker watches a host. */
  isMine(key: string): boolean {
    return this.#share.isMine(key);
  }

  /** Whether this broker would watch a host with this key. */
  owns(key: string): boolean {
    return this.#share.owns(key);
  }

  /** The key that a host has, or would get. */
  keyOf({ hostId, address }: Pick<HostSighting, "hostId" | "address">): string {
    return hostId ?? this.#registry.keyAt(address ?? "") ?? `[${address}]`;
  }

  /**
   * Records a sighting of a host that this broker watches.
   *
   * @returns the host; the id of the broker that watches it instead; or undefined when there are too many hosts
   */
  see(sighting: HostSighting): Host | string | undefined {
    const { address, kind } = sighting;
    const key = this.keyOf(sighting);
    const owner = this.#share.ownerOf(key);
    if (owner !== this.#deps.self && owner !== undefined) return owner;
    const known = this.#registry.host(key);
    // Old or derived samples are ignored for a host that is already known from another source or from live reports. A host whose
    // clock is behind has no others to renew its lease.
    const isBehind = known?.reporting?.is === "regular" && known.reporting.behindMs !== undefined;
    if (kind === "history" && known !== undefined && !isHistoryOnly(known) && !isBehind) return known;
    const before = address === undefined ? undefined : this.#registry.keyAt(address);
    this.#followClock();
    if (before === undefined && known === undefined && !this.#admission.admitSighted(key, sighting))
      return undefined;
    const profileOf = (seen: Host): HostProfile =>
      this.#reports.withRhythm(seen.key, profileAfter(seen, kind!, sighting, this.#reports.shortLivedMs));
    const host = this.#registry.see(sighting, kind && profileOf);
    if (host === undefined) return undefined;
    if (kind === undefined) this.#reports.saveRhythm(host.key);
    else if (known !== undefined && isRenewal(known, host, sighting) && this.isMine(key)) {
      this.#schedule(host);
      return host;
    }
    // The sighting may have identified a host that was known only by its address.
    if (before !== undefined && before !== host.key && this.#registry.host(before) === undefined)
      this.#drop(before);
    this.#share.add(host.key);
    if (this.#gone.size > 0) this.#gone.delete(host.key);
    this.#updated.add(host.key);
    this.#writer.touched(host.key);
    this.#schedule(host);
    return this.#registry.host(host.key);
  }

  /**
   * Removes a source of a host. A host without sources is deleted without being marked as down. A host that is unregistered while
   * it still reports is expected to stop, and is deleted when it does.
   *
   * @returns true if this broker watches the host and either it had this source or, for `api`, it still reports
   */
  unsee(key: string, source: HostSource): boolean {
    const sources = this.isMine(key) ? this.host(key)?.sources : undefined;
    const isStopping = source === "api" && sources?.has("report") === true;
    if (isStopping) this.#reports.expectStop(key);
    if (sources?.has(source) !== true) return isStopping;
    if (this.#registry.unsee(key, source)) this.#drop(key);
    else this.#writer.touched(key);
    return true;
  }

  /** Records a heartbeat. @returns whether this broker watches the host */
  heartbeat(key: string, atMs: number): boolean {
    if (!this.isMine(key)) return false;
    this.#followClock();
    const before = this.host(key);
    this.#registry.heartbeat(key, atMs);
    this.#condition.heard(key, this.#clock.toMonotonic(atMs));
    // A further heartbeat cannot change the state of a healthy host.
    if (before?.state !== "healthy" || before.lastHeartbeatMs === undefined) this.#updated.add(key);
    const stoppedMs = before?.profile?.agentStoppedMs;
    if (stoppedMs !== undefined && atMs > stoppedMs + overtakenMs) this.#setAgentStopped(key, undefined);
    return true;
  }

  /** Records that a host's agent has stopped gracefully. By itself, this changes no state. @returns whether this broker watches the host */
  agentStopped(key: string, atMs: number): boolean {
    if (!this.isMine(key)) return false;
    this.#followClock();
    this.#setAgentStopped(key, atMs);
    return true;
  }

  #setAgentStopped(key: string, agentStoppedMs: number | undefined): void {
    const profile = this.host(key)?.profile;
    if (profile === undefined) return;
    this.#registry.setProfile(key, { ...profile, agentStoppedMs });
    this.#writer.touched(key);
  }

  /**
   * Records that a report of a host arrived, here or at another broker. O(1).
   *
   * @param report - its `atMs` is wall-clock time, not monotonic time
   * @returns whether this broker watches the host
   */
  reported(key: string, report: HeardReport): boolean {
    // Only watched hosts are tracked.
    if (!this.#reports.has(key) && !this.isMine(key)) return false;
    this.#reports.heard(key, report, this.#failing.isOverdue(key));
    return true;
  }

  /** Records the labels that all series of one report share. @returns whether this broker watches the host */
  sawLabels(key: string, labels: ReadonlyMap<string, string>): boolean {
    if (!this.isMine(key)) return false;
    const host = this.host(key);
    // The labels of old samples must not narrow those of the host's first live reports.
    const isOld = host !== undefined && isHistoryOnly(host);
    const shared = isOld ? labels : this.#evidence.addLabels(key, labels, this.#clock.monotonicNow());
    if (this.#registry.setSharedLabels(key, shared)) this.#writer.touched(key);
    return true;
  }

  /** Records which machine has reported under a host's id. @returns whether this broker watches the host */
  sawIdentity(key: string, identity: MachineIdentity): boolean {
    const profile = this.isMine(key) ? this.host(key)?.profile : undefined;
    if (profile === undefined) return false;
    const nowMs = this.#clock.now();
    if (this.#evidence.addIdentity(key, identity) && (profile.mixedUntilMs ?? 0) < nowMs + mixedMs / 2) {
      this.#registry.setProfile(key, { ...profile, mixedUntilMs: nowMs + mixedMs });
      this.#writer.touched(key);
    }
    return true;
  }

  /** Begins a host's maintenance, or ends it with undefined. @returns whether this broker watches the host */
  maintain(key: string, maintenance: Maintenance | undefined): boolean {
    if (!this.isMine(key)) return false;
    this.#registry.maintain(key, maintenance);
    this.#writer.touched(key);
    return true;
  }

  /** Replaces a host's labels. @returns whether this broker watches the host */
  relabel(key: string, labels: ReadonlyMap<string, string>): boolean {
    if (!this.isMine(key)) return false;
    this.#registry.relabel(key, labels);
    this.#writer.touched(key);
    return true;
  }

  /**
   * Replicates a host's record at once if it has changed. Use it before acknowledging a change that the next owner could not detect
   * itself, such as maintenance. It never rejects: after a failure, the record is written with a later batch.
   *
   * @returns whether the record is replicated
   */
  async commit(key: string): Promise<boolean> {
    return await this.#writer.commit(key, this.#clock.now());
  }

  /** Changes options at run time; see {@link HostRegistry.setHeartbeatMs} and `SilenceOptions`. */
  configure({
    heartbeatMs,
    shortLivedMs,
    doubtTimeoutMs = this.#condition.doubtTimeoutMs,
  }: {
    readonly heartbeatMs: number;
    readonly shortLivedMs: number;
    readonly doubtTimeoutMs?: number | undefined;
  }): void {
    this.#condition.doubtTimeoutMs = doubtTimeoutMs;
    this.#registry.setHeartbeatMs(heartbeatMs);
    this.#reports.setShortLivedMs(shortLivedMs);
  }

  /** Applies new checks to all hosts after `checksOf` changed. Unchanged checks keep running. */
  reconfigure(): void {
    for (const key of this.#share.hostKeys) {
      const host = this.#registry.host(key);
      if (host !== undefined) this.#schedule(host);
    }
  }

  /**
   * Applies a change of the ring: hands over the hosts that another broker watches now, and takes over others. Hosts that it
   * hands over follow their replicated records from now on.
   */
  reshare(ownerOf: OwnerOf): void {
    const keys = [...this.#registry.hosts].map(({ key }) => key);
    const { gained, lost } = this.#share.reshare(keys, ownerOf);
    this.#reports.reshared();
    for (const { hostKey, to } of lost) {
      const handover = this.#registry.handOver(hostKey);
      if (handover !== undefined && to !== undefined) this.#deps.handOver?.(to, hostKey, handover);
      this.#unwatch(hostKey);
      this.#writer.leave(hostKey);
    }
    for (const key of gained) this.#takeOver(key, this.#early.get(key));
    this.#early.clear();
    // Reload the records of released hosts. They were ignored while this broker owned them, and the new owner does not rewrite a
    // record that is still correct.
    const released = [...lost.map(({ hostKey }) => hostKey), ...this.#gone.keys()];
    this.agreedOn(released.filter((key) => this.#deps.agreed.record(key) !== undefined));
  }

  /**
   * Accepts a host's state from its previous owner, without replacing newer results. A handover that arrives before the ring
   * change is kept until then, for at most 20,000 hosts.
   */
  handedOver(key: string, handover: HostHandover): void {
    if (this.isMine(key)) this.#takeOver(key, handover);
    else if (this.#early.size < earlyMax) this.#early.set(key, handover);
  }

  /**
   * Applies changes of the replicated records.
   *
   * @param keys - the hosts whose records changed; undefined for all
   */
  agreedOn(keys: readonly string[] | undefined): void {
    const { agreed } = this.#deps;
    const transitions: RegistryTransition[] = [];
    const recordOf = (key: string): HostRecord | undefined => agreed.record(key);
    const all = keys ?? Array.from(agreed.records(), ({ key }) => key);
    // Deletions come first, because they may have made room for new hosts.
    for (const key of keys ?? Array.from(this.#registry.hosts, ({ key }) => key))
      if (!this.isMine(key) && this.host(key) !== undefined && recordOf(key) === undefined)
        this.#registry.disinherit(key);
    for (const key of all) {
      if (this.isMine(key)) {
        this.#admission.settle(key);
        // This broker owns the host, but a broker with an older ring may have overwritten its record. Compare it again.
        this.#reports.takeRecordedAge(key, recordOf);
        this.#writer.touched(key);
        continue;
      }
      const record = agreed.record(key);
      if (record === undefined) this.#gone.delete(key);
      else if (!this.#gone.has(key) || !this.#share.owns(key)) {
        this.#admission.admitRecorded(record);
        const transition = this.#registry.inherit(record);
        if (transition !== undefined) transitions.push(transition);
        // A host beyond the limit stays in the replicated records.
        if (this.#registry.host(key) !== undefined && this.#share.add(key)) this.#takeOver(key);
      }
    }
    this.#feed.publish(transitions);
  }

  /**
   * Runs a host's checks once, as a second opinion for another broker that suspects it is down.
   *
   * @param signal - aborts the checks; those that have not passed by then fail
   * @returns whether any check passes; undefined if this broker does not know the host, or may be cut off itself
   */
  async look(key: string, signal: AbortSignal): Promise<boolean | undefined> {
    const { checksOf } = this.#deps;
    const host = this.#registry.host(key);
    if (host === undefined) return undefined;
    const outcomes = await Promise.all(checksOf(host).map((spec) => this.#checks.runOnce(spec, signal)));
    if (outcomes.some(({ status }) => status !== "critical")) return true;
    return this.doubt?.isCutOff === true ? undefined : false;
  }

  host(key: string): Host | undefined {
    return this.#registry.host(key);
  }

  /** All hosts, in no order. */
  get hosts(): IterableIterator<Host> {
    return this.#registry.hosts;
  }

  /** See {@link HostRegistry.troubled}. */
  troubled(): Iterable<Host> {
    return this.#registry.troubled();
  }

  /** Yields the reporting pattern of each watched host, with wall-clock times, so that it can be saved for the next start. */
  rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    return this.#reports.rhythms();
  }

  /** The key of the host that an address belongs to. */
  keyAt(address: string): string | undefined {
    return this.#registry.keyAt(address);
  }

  /** One page of all hosts; see `pageOf`. */
  page(query: HostQuery = {}): HostPage {
    return pageOf(this.#registry.hosts, query);
  }

  /** Subscribes to transitions of all hosts; see `TransitionFeed.watch`. */
  watch(options: WatchOptions = {}): AsyncIterableIterator<FeedItem> {
    return this.#feed.watch(options);
  }

  /** Set while many hosts are failing, and this broker keeps them suspect because it doubts that they are down. */
  get alarm(): GuardAlarm | undefined {
    const { alarm } = this.#failing;
    return alarm && { ...alarm, sinceMs: this.#clock.toWall(alarm.sinceMs) };
  }

  /** When nearly all hosts of a standalone broker stopped reporting, for as long as they are only suspect. */
  get cutOffSinceMs(): number | undefined {
    const { unheardSinceMs } = this.#condition;
    return unheardSinceMs === undefined ? undefined : this.#clock.toWall(unheardSinceMs);
  }

  /** Since when this member of a cluster has reached neither peers nor hosts. It marks no remote host as down meanwhile. */
  get isolatedSinceMs(): number | undefined {
    const { isolatedSinceMs } = this.#condition;
    return isolatedSinceMs === undefined ? undefined : this.#clock.toWall(isolatedSinceMs);
  }

  /** Set while this broker keeps any failing host suspect. */
  get doubt(): Doubt | undefined {
    const { doubt } = this.#failing;
    return doubt && { ...doubt, sinceMs: this.#clock.toWall(doubt.sinceMs) };
  }

  /**
   * Overrides all doubts: marks failing hosts as down now, and for two minutes those that begin to fail.
   *
   * @returns how many hosts were marked as down
   */
  force(): number {
    if (this.#state !== "running") return 0;
    this.#forcedUntilMs = this.#clock.monotonicNow() + forcedMs;
    this.#observe();
    this.#reports.scan();
    return this.#judge(true);
  }

  stats(): HostMonitorStats {
    return {
      hosts: this.#registry.size,
      mine: this.#share.size,
      unwatched: this.#admission.unwatched,
      checks: this.#scheduler.stats(),
      writer: this.#writer.stats(),
      feed: this.#feed.stats(),
    };
  }

  #arm(): void {
    // Ticks move to multiples of their period, where a process can wake once for several timers.
    const earlierMs = Math.floor(
      Math.min(tickMs / 4, Math.max(0, (this.#clock.monotonicNow() % tickMs) - 2)),
    );
    this.#timer = this.#deps.clock.setTimeout(() => this.#tick(), tickMs - earlierMs);
  }

  #tick(): void {
    if (this.#state !== "running") return;
    const atMs = this.#clock.monotonicNow();
    const lagMs = this.#deps.loopLagMs?.() ?? 0;
    if (lagMs > loopLagMsMax) this.#condition.interrupted(atMs - lagMs, atMs);
    if (this.#observe()) this.#judge(this.#ticks++ % ticksPerSweep === 0);
    // Never rejects, and does nothing while a write is running.
    void this.#writer.write(atMs, this.#clock.now());
    this.#arm();
  }

  #armScan(): void {
    this.#scanTimer = this.#deps.clock.setTimeout(() => {
      if (this.#observe() && (this.#reports.scan() || this.#failing.hasMore)) this.#judge(false);
      this.#armScan();
    }, this.#reports.scanMs);
  }

  /** Records this broker's own condition. @returns whether hosts may be evaluated now */
  #observe(): boolean {
    const { canHear, peers, confirmer } = this.#deps;
    const atMs = this.#clock.monotonicNow();
    const all = confirmer === undefined ? 0 : 1;
    return this.#condition.observe(atMs, canHear?.() ?? true, peers?.() ?? { all, reachable: all });
  }

  /** Evaluates the hosts that are updated or failing, or all hosts. @returns how many went down */
  #judge(isSweep: boolean): number {
    this.#followClock();
    const nowMs = this.#clock.now();
    const atMs = this.#clock.monotonicNow();
    const keys = [...this.#updated];
    if (isSweep)
      for (const host of this.#registry.hosts)
        if (this.#needsSweep(host, nowMs) && this.isMine(host.key)) keys.push(host.key);
    this.#updated.clear();
    const down = this.#failing.decide(keys, nowMs, atMs < this.#forcedUntilMs);
    const transitions = this.#registry.judge(nowMs, ({ key }) => down.has(key), [...keys, ...down]);
    for (const { key, from, to } of transitions) {
      if (to === "forgotten") this.#drop(key);
      // A new host changes its state several times in a row, which is no flapping.
      else if (from !== undefined && isHealth(from)) this.#writer.changed(key, atMs);
      else this.#writer.touched(key);
    }
    for (const key of keys) if (this.#registry.host(key) === undefined && this.isMine(key)) this.#drop(key);
    for (const [key, goneAtMs] of isSweep ? this.#gone : [])
      if (atMs - goneAtMs > goneMs && this.#deps.agreed.record(key) === undefined) this.#gone.delete(key);
    if (transitions.length > 0) this.#deps.changed?.(transitions);
    this.#feed.publish(transitions);
    return transitions.filter(({ to }) => to === "down").length;
  }

  /** Whether a host that was not updated must be evaluated, because time alone can change its state or the doubts about it. */
  #needsSweep(host: Host, nowMs: number): boolean {
    const isSteady = host.state === "healthy" || host.state === "registered" || host.state === "down";
    return !isSteady || host.checks.size > 0 || !this.#registry.isSettled(host, nowMs);
  }

  /** After a step of the wall clock, shifts the times of all hosts by the same amount, so that none appears late or early. */
  #followClock(): void {
    const byMs = this.#clock.takeStep();
    if (byMs === undefined) return;
    for (const key of this.#share.hostKeys) this.#registry.clockSet(key, byMs);
  }

  #checked(key: string, result: CheckResult): void {
    if (this.#registry.host(key) === undefined) return;
    if (result.status !== "critical" || result.isAnswered === true)
      this.#condition.heard(key, this.#clock.monotonicNow());
    this.#registry.checked(key, result);
    this.#deps.checked?.(key, result);
    this.#updated.add(key);
  }

  #takeOver(key: string, handedOver?: HostHandover): void {
    const { agreed, clock } = this.#deps;
    const host = this.#registry.host(key);
    if (host === undefined) return;
    const checkIds = this.#deps.checksOf(host).map(({ checkId }) => checkId);
    const record = agreed.record(key);
    this.#registry.takeOver(key, {
      record,
      handedOver,
      checkIds,
      nowMs: clock.now(),
    });
    this.#reports.takeOver(key, record);
    this.#schedule(host);
    this.#updated.add(key);
    this.#writer.touched(key);
  }

  #schedule(host: Host): void {
    const specs = isHistoryOnly(host) ? [] : this.#deps.checksOf(host);
    if (this.#checks.set(host.key, specs) || (specs.length === 0 && host.checks.size > 0))
      this.#registry.keepChecks(host.key, new Set(specs.map(({ checkId }) => checkId)));
  }

  #unwatch(key: string): void {
    this.#admission.settle(key);
    this.#checks.delete(key);
    this.#failing.forget(key);
    this.#reports.forget(key);
    this.#evidence.forget(key);
    this.#updated.delete(key);
  }

  /** Cleans up after a watched host was deleted. */
  #drop(key: string): void {
    this.#unwatch(key);
    this.#share.delete(key);
    this.#gone.set(key, this.#clock.monotonicNow());
    this.#writer.touched(key);
  }
}

/** Whether a sighting has only extended the lease of a host's reports, which changes neither its record nor its state. */
function isRenewal(before: Host, after: Host, { source, leaseMs, address }: HostSighting): boolean {
  const lease = before.sources.get(source);
  return (
    source === "report" &&
    address === undefined &&
    lease !== undefined &&
    lease.leaseMs === leaseMs &&
    after.profile === before.profile &&
    after.labels === before.labels &&
    after.agentVersion === before.agentVersion &&
    (before.state === "healthy" || before.state === "registered")
  );
}
