import { hostname } from "node:os";
import type { ConnectRouter } from "@connectrpc/connect";
import { type Clock, monotonicNow } from "@mon/base/internal";
import type { ClusterState } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { HostRecord, HostsCommand } from "@mon/hostmgr/hosts";
import {
  type Host,
  HostMonitor,
  type HostMonitorDeps,
  type HostPage,
  type HostQuery,
  type HostSighting,
  outagesOf,
  type RegistryTransition,
} from "@mon/hostmgr/hosts";
import {
  type FeedItem,
  type HostSource,
  isHistoryOnly,
  type Maintenance,
  type WatchOptions,
} from "@mon/hostmgr/internal";
import { type LoopLag, watchLoopLag } from "@mon/hostmgr-node/internal";
import type { SenderLink } from "@mon/intake";
import { HostPeerService } from "@mon/proto/internal";
import type { QuerySource } from "@mon/query";
import { type MemberGate, peerMessageBytesMax, servePeers } from "@mon/rpc";
import { type Logger, pause, Recurring } from "@mon/runtime";
import type { Fragment } from "@mon/store";
import type { HostLister } from "@mon/store/internal";
import { isInternalHost } from "@mon/store/internal";
import type { AgentVerifier } from "./agent-verifier.ts";
import type { AllowedAddresses } from "./allowed-addresses.ts";
import { CheckRules } from "./check-rules.ts";
import { Rejections, type RejectionsDeps } from "./fleet/rejections.ts";
import type { HostCluster } from "./host-cluster.ts";
import { applyHostEvent, type HostEvent, type HostEventOutcome } from "./host-event.ts";
import type { HostActivity } from "./host-event-message.ts";
import { HostGuards } from "./host-guards.ts";
import type { HostHistoryWriter } from "./host-history-writer.ts";
import { isHostUp } from "./host-metrics.ts";
import { HostOwners } from "./host-owners.ts";
import { createHostPeerService } from "./host-peer-service.ts";
import { HostPeers } from "./host-peers.ts";
import { type HostSilence, lateSenderOf, lateSendersOf } from "./host-silence.ts";
import { ListedHosts } from "./listed-hosts.ts";
import { ReportListener, type Shown } from "./report-listener.ts";
import { isRequestedChange, replicateChange } from "./requested-changes.ts";
import { Retirements } from "./retirement/retirements.ts";
import { RhythmFile } from "./rhythm-file.ts";
import type { SenderLog } from "./senders/sender-log.ts";
import { senderProgress } from "./senders/sender-progress.ts";
import { heardHostsMax, recordsMax, watchedHostsMax } from "./watched-hosts-max.ts";

/** Where the records of hosts are committed. */
export interface HostLog {
  /** Any change may replace the object. */
  readonly state: { record(key: string): HostRecord | undefined; records(): Iterable<HostRecord> };
  propose(command: HostsCommand, options: { readonly signal: AbortSignal }): Promise<unknown>;
  subscribe(listener: (keys: readonly string[] | undefined) => void): void;
}

/** Dependencies of {@link HostWatch}. */
export interface HostWatchDeps extends Pick<HostMonitorDeps, "isUnscraped"> {
  readonly nodeId: string;
  /** Undefined for a standalone broker. */
  readonly cluster: Pick<HostCluster, "hostPeerOf"> | undefined;
  readonly log: HostLog;
  /** The file that saves each host's report interval across restarts; undefined to save none. */
  readonly rhythmFile: string | undefined;
  /** The store, which lists the hosts that reported before this broker started. */
  readonly store: HostLister;
  /** The samples, which show whether the targets of a node were removed. */
  readonly source: QuerySource;
  /** The file that lists hosts, the checks, and the addresses that checks may connect to. */
  readonly config: Pick<
    BrokerConfig["hosts"],
    "file" | "ranges" | "checks" | "scriptFolders" | "shortLivedMs" | "doubtTimeoutMs"
  >;
  readonly addresses: AllowedAddresses;
  readonly agents: Pick<AgentVerifier, "verify">;
  /** Stores results of checks and changes of state. */
  readonly history: Pick<HostHistoryWriter, "checked" | "changed">;
  /** What this broker has rejected recently. */
  readonly rejected: RejectionsDeps["log"];
  /** How often hosts send heartbeats. */
  readonly heartbeatMs: number;
  /** Whether the broker accepts reports. */
  readonly isReady: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** How long {@link HostWatch.silence} is cached, in milliseconds: at least `least`, and `perHost` for each host that it names. */
const silenceKeptMs = { least: 1_000, perHost: 0.05 } as const;
/** How long a report keeps a host known. */
const reportLeaseMs = 172_800_000;
/** How long a report keeps a host known if the host has only old or derived samples. */
const historyLeaseMs = 86_400_000;
const pollPeersMs = 1_000;
const versionMax = 128;
/** How many of the hosts that change together get a line in the log. */
const loggedMax = 1_000;
/** The page size for reading hosts from the store, and the delay before a retry, in milliseconds. */
const storedPageSize = 1_000;
const storeRetryMs = 5_000;
/** How often events are sent to other brokers, in milliseconds; more often when heartbeats are more frequent. */
const sendEveryMs = 500;
/** How long the event for a report may take to get from another broker to the host's owner, in milliseconds. */
const newsDelayMs = sendEveryMs + 250;
/** How long the cluster may take to commit a change, in milliseconds; then it is proposed again. */
const commitMsMax = 10_000;

/**
 * Watches the hosts that report, are listed or are found, and knows the state of each. A standalone broker watches all hosts. In
 * a cluster one broker watches each host, and all brokers know the states of all hosts.
 *
 * created → watching → stopped
 */
export class HostWatch {
  readonly guards: HostGuards;
  readonly rejections: Rejections;
  readonly #deps: HostWatchDeps;
  readonly #monitor: HostMonitor;
  readonly #peers: HostPeers | undefined;
  readonly #owners: HostOwners;
  #checks: CheckRules;
  #heartbeatMs: number;
  readonly #listed: ListedHosts | undefined;
  readonly #rhythms: RhythmFile | undefined;
  readonly #retirements: Retirements;
  #lag: LoopLag | undefined;
  readonly #listener: ReportListener;
  readonly #senderViewOf: SenderLog["viewOf"] = (question) => this.#listener.senders.viewOf(question);
  #silence: { readonly untilMs: number; readonly found: HostSilence } | undefined;
  #clockOffsets: ReadonlyMap<string, number> = new Map();
  readonly #hostsMax = watchedHostsMax();
  /** Resolves with whether the last command was committed. */
  #proposing: Promise<boolean> = Promise.resolve(true);
  #loading: Promise<void> = Promise.resolve();
  readonly #polling = new Recurring(async () => this.#reshare((peers) => peers.poll()), pollPeersMs);
  /** The brokers that get no handovers when they return, because they may have watched their hosts all the time. */
  #substituted: readonly string[] = [];
  readonly #stopped = new AbortController();

  /** @throws {RangeError} for an invalid range */
  constructor(deps: HostWatchDeps) {
    this.#deps = deps;
    const { nodeId, cluster, log, config, heartbeatMs, addresses, agents, history, clock, logger } = deps;
    const { file } = config;
    this.#heartbeatMs = heartbeatMs;
    this.#checks = new CheckRules(config);
    const now = (): number => clock.now();
    this.#peers = cluster && new HostPeers({ nodeId, hostPeerOf: (id) => cluster.hostPeerOf(id), now });
    this.#owners = new HostOwners({
      nodeId,
      peers: this.#peers,
      now: () => monotonicNow(clock),
      apply: (event) => this.#apply(event),
      accept: (event) => this.#accept(event),
      host: (key) => this.#monitor.host(key),
      sendEveryMs: sendPeriodMs(heartbeatMs),
    });
    this.#rhythms =
      deps.rhythmFile === undefined
        ? undefined
        : new RhythmFile({ file: deps.rhythmFile, rhythms: () => this.#monitor.rhythms(), now, logger });
    this.#retirements = new Retirements({ monitor: () => this.#monitor, source: deps.source, now, logger });
    this.#monitor = new HostMonitor(
      {
        clock,
        probes: addresses.probes,
        self: nodeId,
        ownerOf: (key) => this.#owners.ownerOf(key),
        checksOf: (host) => this.#checks.of(host),
        agreed: { record: (key) => log.state.record(key), records: () => log.state.records() },
        propose: (command) => this.#propose(command),
        confirmer: this.#peers,
        formerRhythm: (key) => this.#rhythms?.take(key),
        changed: (transitions) => this.#log(transitions),
        checked: (key, result) => history.checked(key, result),
        loopLagMs: () => this.#lag?.read() ?? 0,
        canHear: deps.isReady,
        isUnscraped: deps.isUnscraped,
        senderProgress: (questions) => senderProgress({ ...brokers, viewOf: this.#senderViewOf }, questions),
        mayRetire: (host) => this.#retirements.mayRetire(host),
        peers: () => this.#peers?.counts ?? { all: 0, reachable: 0 },
        handOver: (to, key, handover) => {
          if (!this.#substituted.includes(to)) this.#owners.enqueue({ key, is: "handover", handover });
        },
      },
      {
        registry: { heartbeatMs, hostsMax: this.#hostsMax },
        silence: {
          localHosts: [hostname(), nodeId],
          shortLivedMs: config.shortLivedMs,
          ...(config.doubtTimeoutMs !== undefined && { doubtTimeoutMs: config.doubtTimeoutMs }),
          newsDelayMs: cluster === undefined ? 0 : newsDelayMs,
        },
      },
    );
    this.#listener = new ReportListener({
      now,
      monotonicNow: () => monotonicNow(clock),
      hasPeers: cluster !== undefined,
      hostsMax: heardHostsMax(),
      seen: (hostId, shown, oldLabels) => {
        this.#sight(hostId, shown);
        if (oldLabels !== undefined) this.#sawOldLabels(hostId, oldLabels);
      },
      unnamed: (id) => this.#dropUnnamed(id),
      sawLabels: (key, labels) => this.#owners.post({ key, is: "seriesLabels", labels }),
      sawIdentity: (key, identity) => this.#owners.post({ key, is: "identity", identity }),
      heard: (key, report) => this.#owners.post({ key, is: "report", report }),
    });
    const brokers = {
      nodeId,
      others: () => this.#peers?.others ?? [],
      // Without a cluster there are no other brokers.
      peerOf: (id: string) => cluster!.hostPeerOf(id),
    };
    this.guards = new HostGuards({ ...brokers, own: this.#monitor, logger });
    this.rejections = new Rejections({ ...brokers, log: deps.rejected });
    this.#listed =
      file === undefined
        ? undefined
        : new ListedHosts({
            file,
            agents,
            clock,
            logger,
            addresses,
            // These events are queued rather than applied at once, because a list may have very many hosts.
            seen: (sighting) => this.#owners.enqueue(this.#sightingEvent(sighting)),
            gone: (host) =>
              this.#owners.enqueue({ key: this.#monitor.keyOf(host), is: "unseen", source: "file" }),
          });
  }

  /** Replaces the settings that can change. @throws {ConfigError} for an invalid check; then nothing has changed */
  configure(
    { checks, ranges, shortLivedMs, doubtTimeoutMs }: Omit<HostWatchDeps["config"], "file" | "scriptFolders">,
    heartbeatMs: number = this.#heartbeatMs,
  ): void {
    this.#checks = new CheckRules({ ...this.#deps.config, checks, ranges });
    if (this.#deps.addresses.configure(ranges)) this.#listed?.readAgain();
    this.#heartbeatMs = heartbeatMs;
    this.#owners.setSendEveryMs(sendPeriodMs(heartbeatMs));
    this.#monitor.configure({ heartbeatMs, shortLivedMs, doubtTimeoutMs });
    this.#monitor.reconfigure();
  }

  /** Readable descriptions of the problems in `hosts.file`. */
  get listProblems(): readonly string[] {
    return this.#listed?.problems ?? [];
  }

  /** The number of invalid entries in `hosts.file`. */
  get listProblemCount(): number {
    return this.#listed?.problemCount ?? 0;
  }

  /** All known hosts, in no order. */
  get hosts(): Iterable<Host> {
    return this.#monitor.hosts;
  }

  /**
   * The hosts that have stopped reporting, as this broker knows them. Findings, metrics and rules all use this, so that they
   * agree. It takes O(hosts) while any is down, and is cached for a second, or longer in a mass failure.
   */
  get silence(): HostSilence {
    const atMs = monotonicNow(this.#deps.clock);
    if (this.#silence === undefined || atMs >= this.#silence.untilMs) {
      const { cutOffSinceMs: unheardSinceMs } = this.#monitor;
      // Peers seem unreachable for a moment after each stall, so an isolation is reported only once they count as lost.
      const isolatedSinceMs = this.#peers?.areAllLost ? this.#monitor.isolatedSinceMs : undefined;
      const nowMs = this.#deps.clock.now();
      const hosts = [...this.#monitor.troubled()];
      const mixed = hosts.filter(({ profile }) => (profile?.mixedUntilMs ?? 0) > nowMs).map(({ key }) => key);
      const suspect = hosts
        .filter((host) => host.state === "suspect" && host.maintenance === undefined && !lateSenderOf(host))
        .map(({ key }) => key)
        .sort();
      const lateSenders = lateSendersOf(hosts);
      const unwatched = { hosts: this.#monitor.stats().unwatched, hostsMax: this.#hostsMax };
      const found = {
        outages: hosts.some(({ state }) => state === "down") ? outagesOf(this.#monitor.hosts) : [],
        suspect,
        lateSenders,
        unwatched,
        unheardSinceMs,
        isolatedSinceMs,
        mixed,
      };
      const keptMs = Math.max(silenceKeptMs.least, hosts.length * silenceKeptMs.perHost);
      this.#silence = { untilMs: atMs + keptMs, found };
    }
    return this.#silence.found;
  }

  /** Yields whether each host is up, for alert rules. Hosts with unknown health or in maintenance are left out. */
  *upByKey(): Generator<
    readonly [key: string, isUp: boolean, state: Host["state"], lateSender: string | undefined]
  > {
    for (const host of this.#monitor.hosts) {
      const isUp = isHostUp(host);
      if (isUp !== undefined && host.maintenance === undefined)
        yield [host.key, isUp, host.state, lateSenderOf(host)];
    }
  }

  /** The hosts for whose targets no alert is raised: those that are down or suspect, or in maintenance. */
  *mutedKeys(): Generator<string> {
    for (const { key, state, maintenance } of this.#monitor.troubled())
      if (state === "down" || state === "suspect" || maintenance !== undefined) yield key;
  }

  /**
   * Returns the clock offsets of the watched hosts that are far behind, and that send no heartbeats from which to measure it. A clock
   * that was corrected since the last call has the offset 0, which ends its alert.
   */
  takeClockOffsets(): ReadonlyMap<string, number> {
    const offsets = new Map<string, number>();
    const former = [...this.#clockOffsets.keys()].flatMap((key) => this.#monitor.host(key) ?? []);
    for (const { key, reporting, lastHeartbeatMs, profile } of [...this.#monitor.troubled(), ...former]) {
      if (reporting === undefined || reporting.is === "silent" || lastHeartbeatMs !== undefined) continue;
      if (reporting.behindMs !== undefined && profile?.sender?.isLate !== true)
        offsets.set(key, -reporting.behindMs);
      else if ((this.#clockOffsets.get(key) ?? 0) !== 0) offsets.set(key, 0);
    }
    this.#clockOffsets = offsets;
    return offsets;
  }

  /** How many hosts this broker watches. */
  get watched(): number {
    return this.#monitor.stats().mine;
  }

  /** Whether this broker watches a host. */
  isWatched(key: string): boolean {
    return this.#monitor.isMine(key);
  }

  /** Hosts that match a query, as this broker knows them. @throws {RangeError} for an invalid query */
  page(query: HostQuery = {}): HostPage {
    return this.#monitor.page(query);
  }

  /** Changes of hosts' states from now on. @throws {RangeError} when there are too many subscribers */
  watch(options: WatchOptions = {}): AsyncIterableIterator<FeedItem> {
    return this.#monitor.watch(options);
  }

  /** Returns the broker that is responsible for a host key, whether or not the host exists; empty while there is none. */
  ownerOf(key: string): string {
    return this.#owners.ownerOf(key) ?? "";
  }

  /**
   * Fetches a host with its checks and activity from its owner. If the owner does not respond, checks and activity are missing.
   *
   * @returns undefined for an unknown host
   * @throws {ConnectError} UNAVAILABLE when the owner does not answer and this broker does not know the host
   */
  async find(key: string): Promise<Host | undefined> {
    return await this.#owners.find(key);
  }

  /**
   * Returns when hosts were last active, which only their owners know.
   *
   * @param withStrips - whether to add the results of their last checks
   * @returns the activity by host key, without hosts whose owner does not respond within a second
   */
  async activityOf(keys: readonly string[], withStrips = false): Promise<ReadonlyMap<string, HostActivity>> {
    return await this.#owners.activityOf(keys, withStrips);
  }

  /**
   * Adds a host, or confirms that a source still names it.
   *
   * @returns the host's key; undefined when there are too many hosts
   * @throws {ConnectError} UNAVAILABLE when the host's owner does not answer or cannot replicate the change, as the other async
   *   methods below
   */
  async see(sighting: HostSighting): Promise<string | undefined> {
    const event = this.#sightingEvent(sighting);
    return (await this.#owners.send(event)) ? event.key : undefined;
  }

  /** Like {@link see}, but does not wait. The host's owner gets the sighting within about a second. */
  note(sighting: HostSighting): void {
    this.#owners.post(this.#sightingEvent(sighting));
  }

  /** Removes a source of a host. @returns whether that source had named it */
  async unsee(key: string, source: HostSource): Promise<boolean> {
    return await this.#owners.send({ key, is: "unseen", source });
  }

  /** Begins a host's maintenance, or ends it with undefined. @returns whether the host is known */
  async maintain(key: string, maintenance: Maintenance | undefined): Promise<boolean> {
    return await this.#owners.send({ key, is: "maintenance", maintenance });
  }

  /** Replaces a host's labels. @returns whether the host is known */
  async relabel(key: string, labels: ReadonlyMap<string, string>): Promise<boolean> {
    return await this.#owners.send({ key, is: "labels", labels });
  }

  async start(): Promise<void> {
    this.#lag = watchLoopLag();
    await this.#rhythms?.open();
    this.#rhythms?.start();
    // In a cluster the monitor starts with the first state of the cluster: see agreedOn.
    if (this.#peers === undefined) {
      this.#deps.log.subscribe((keys) => this.agreedOn(keys));
      this.#loading = this.#loadFromStore();
    } else {
      this.#polling.wake();
    }
    await this.#listed?.start();
    this.#owners.start();
    this.#retirements.start();
  }

  /** Cancels running checks and requests. Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#polling.stop();
    await this.#retirements.stop();
    await this.#listed?.stop();
    await this.#owners.stop();
    await this.#monitor.stop();
    await this.#rhythms?.stop();
    await this.#proposing;
    await this.#loading;
    this.#lag?.[Symbol.dispose]();
  }

  /** Records reports that have just arrived at this broker. */
  received(reports: readonly Fragment[], link?: SenderLink): void {
    this.#listener.received(reports, link);
  }

  /** Records imported reports, whose hosts are listed but not watched. */
  receivedHistory(reports: readonly Fragment[]): void {
    this.#listener.receivedHistory(reports);
  }

  /** Records that the sender with this host id is a process or a pod. Call this before its reports are submitted. */
  sawInstance(hostId: string): void {
    this.#listener.sawInstance(hostId);
  }

  /** Records that an agent has connected, and its version. */
  registered(hostId: string, agentVersion: string): void {
    this.#sight(hostId, { agentVersion: agentVersion.slice(0, versionMax), kind: "machine" });
  }

  heartbeat(hostId: string, atMs: number): void {
    this.#owners.post({ key: hostId, is: "heartbeat", atMs });
  }

  /** Records that a host's agent has stopped gracefully. */
  agentStopped(hostId: string, atMs: number): void {
    this.#owners.post({ key: hostId, is: "agentStopped", atMs });
  }

  routes(router: ConnectRouter, gate: MemberGate): void {
    const service = createHostPeerService({
      nodeId: this.#deps.nodeId,
      now: () => this.#deps.clock.now(),
      accept: (event) => this.#accept(event),
      host: (key) => this.#monitor.host(key),
      look: (key, signal) => this.#monitor.look(key, signal),
      guards: this.guards,
      rejections: this.rejections,
      senderViewOf: this.#senderViewOf,
    });
    servePeers(router, gate, HostPeerService, service, { readMaxBytes: peerMessageBytesMax });
  }

  follow(state: ClusterState): void {
    this.#reshare((peers) => peers.follow(state));
  }

  /** @param update - updates the ring, and returns whether the owners of hosts may have changed */
  #reshare(update: (peers: HostPeers) => boolean): void {
    if (this.#peers === undefined) return;
    this.#substituted = this.#peers.substituted;
    if (!update(this.#peers)) return;
    this.#monitor.reshare((key) => this.#owners.ownerOf(key));
    // A previous owner drops the changes that it has not replicated yet, such as a new address.
    this.#listed?.repeat();
    this.#listener.repeat();
  }

  agreedOn(keys: readonly string[] | undefined): void {
    if (this.#monitor.state === "created") this.#monitor.start();
    else this.#monitor.agreedOn(keys);
  }

  /** Commits records. The monitor repeats a command that fails, so only the first of consecutive failures is logged. */
  async #propose(command: HostsCommand): Promise<void> {
    const { log, logger } = this.#deps;
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(commitMsMax)]);
    const proposal = log.propose(this.#peers?.areUpgraded ? { ...command, hostsMax: recordsMax } : command, {
      signal,
    });
    const previous = this.#proposing;
    this.#proposing = proposal.then(
      () => true,
      async (error: Error) => {
        if ((await previous) && !this.#stopped.signal.aborted)
          logger.warn({ reason: error.message }, "could not save the records of hosts: trying again");
        return false;
      },
    );
    await proposal;
  }

  /**
   * With a new data directory, a standalone broker begins with the hosts that reported lately, as the store knows them. Without
   * this it would not know the hosts that are down at that moment.
   */
  async #loadFromStore(): Promise<void> {
    const { log, store, clock, logger } = this.#deps;
    const { signal } = this.#stopped;
    for (const _ of log.state.records()) return;
    let after = "";
    while (!signal.aborted) {
      try {
        const page = await store.hosts({ limit: storedPageSize, ...(after !== "" && { after }) });
        for (const { hostId, lastSeenMs: atMs } of page) {
          const isLate = atMs + reportLeaseMs <= clock.now();
          if (isLate || isInternalHost(hostId) || this.#monitor.host(hostId) !== undefined) continue;
          this.#owners.enqueue(
            this.#sightingEvent({ source: "report", hostId, leaseMs: reportLeaseMs, atMs }),
          );
        }
        if (page.length < storedPageSize) return;
        after = page.at(-1)!.hostId;
      } catch (error) {
        logger.debug({ err: error }, "could not read the hosts from the store: trying again");
        await pause(storeRetryMs, signal);
      }
    }
  }

  #sightingEvent(sighting: HostSighting): HostEvent {
    return { key: this.#monitor.keyOf(sighting), is: "sighting", sighting };
  }

  #sight(hostId: string, shown: Shown & { readonly agentVersion?: string }): void {
    const atMs = this.#deps.clock.now();
    const { kind, origin, sender, agentVersion } = shown;
    const leaseMs = kind === "history" ? historyLeaseMs : reportLeaseMs;
    this.note({ source: "report", hostId, kind, origin, sender, agentVersion, leaseMs, atMs });
  }

  /** Old samples give labels only to a host that has no others, so that an import does not change those of a live host. */
  #sawOldLabels(key: string, labels: ReadonlyMap<string, string>): void {
    const host = this.#monitor.host(key);
    if (host === undefined || isHistoryOnly(host)) this.#owners.post({ key, is: "seriesLabels", labels });
  }

  /** Older brokers watched the names of jobs and senders as hosts. Such an entry would now be marked as down, so it is removed. */
  #dropUnnamed(key: string): void {
    const host = this.#monitor.host(key);
    if (host !== undefined && host.profile === undefined && host.agentVersion === undefined)
      this.#owners.post({ key, is: "unseen", source: "report" });
  }

  /** While its monitor is not running, this broker owns no host, even if the ring says so. */
  #apply(event: HostEvent): HostEventOutcome {
    return this.#monitor.state === "running" ? applyHostEvent(this.#monitor, event) : "not owner";
  }

  /** Applies an event whose sender waits for the outcome. A requested change is committed first. */
  async #accept(event: HostEvent): Promise<HostEventOutcome> {
    const outcome = this.#apply(event);
    if (outcome !== "applied" || !isRequestedChange(event)) return outcome;
    return await replicateChange(this.#monitor, event.key, this.#deps.clock);
  }

  /** Stores the changes of the hosts that this broker watches, and logs hosts that go down or come back. */
  #log(transitions: readonly RegistryTransition[]): void {
    const { history, logger } = this.#deps;
    let hosts = 0;
    for (const transition of transitions) {
      const { key: hostId, from, to, reason, evidence } = transition;
      if (to === "forgotten") continue;
      history.changed(transition);
      if ((to !== "down" && from !== "down") || ++hosts > loggedMax) continue;
      if (to === "down") logger.warn({ hostId, reason, evidence }, "a host is down");
      else logger.info({ hostId, state: to, reason }, "a host is no longer down");
    }
    if (hosts > loggedMax)
      logger.warn({ hosts: hosts - loggedMax }, "further hosts are down, or no longer down");
  }
}

function sendPeriodMs(heartbeatMs: number): number {
  return Math.min(sendEveryMs, heartbeatMs / 4);
}
