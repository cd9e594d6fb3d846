import { assertOptionNames, SequentialMap } from "@mon/base/internal";
import {
  afterResult,
  type CheckResult,
  type CheckThresholds,
  defaultCheckThresholds,
  newCheck,
} from "../checks/check-state.ts";
import type { Reporting } from "../silence/report-deadlines.ts";
import {
  addressesMax,
  evidenceMax,
  type Host,
  type HostProfile,
  type HostSighting,
  type HostSource,
  type HostSourceState,
  type HostTransition,
  type Maintenance,
  stripMax,
  transitionsMax,
} from "./host.ts";
import { areClose, splitRecordLabels, withLabels } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import { Interner } from "./interner.ts";
import { type HostHandover, type Takeover, takenOver } from "./takeover.ts";
import { defaultVerdictOptions, type VerdictOptions, verdictOn } from "./verdict.ts";

export interface HostRegistryOptions extends Partial<VerdictOptions>, Partial<CheckThresholds> {
  /** The maximum number of hosts. Default 100,000. At the limit, a host must be removed before another is added. */
  readonly hostsMax?: number;
}

const optionNames = ["hostsMax", ...Object.keys({ ...defaultVerdictOptions, ...defaultCheckThresholds })];

/** A host has adopted the new heartbeat interval once two heartbeats are at most this many intervals apart. */
const followingIntervals = 1.25;

/** The lease of a host's reports may begin this many milliseconds early, and at most this share of its duration. */
const sharedLeaseMs = 1_000;
const sharedLeaseShare = 0.0001;
/** The time of a report in a regular {@link Reporting} may be off by this many milliseconds. */
const sharedReportMs = 100;

/** A transition, with the host. */
export interface RegistryTransition extends HostTransition {
  readonly key: string;
  readonly isInMaintenance: boolean;
}

/**
 * All known hosts. Sightings of one host by several sources are merged. Pure: it computes the state of each host from sightings,
 * results and times that it is given.
 */
export class HostRegistry {
  #verdictOptions: VerdictOptions;
  readonly #thresholds: CheckThresholds;
  readonly #hostsMax: number;
  readonly #merged: ((key: string) => void) | undefined;
  readonly #hosts = new SequentialMap<Host>();
  /** By the index of a host, 1 if it is troubled or has changed since it was found not to be. */
  #mayBeTroubled = new Uint8Array(0);
  /** Keys by address. */
  readonly #byAddress = new Map<string, string>();
  /** The last values of these fields, which the next host shares if its own are equal. */
  #lastSources: Host["sources"] = empty.sources;
  #lastReporting: Reporting | undefined;
  #lastTransitions: { readonly before: Host["transitions"]; readonly after: Host["transitions"] } | undefined;
  readonly #recordedSources = new Interner<Host["sources"]>(64);

  /**
   * @param merged - called with the key of a host that was known only by an address, when another host has turned out to be the same
   * @throws {TypeError} when an option is not a number
   */
  constructor({ hostsMax = 100_000, ...options }: HostRegistryOptions = {}, merged?: (key: string) => void) {
    assertOptionNames("HostRegistry", options, optionNames);
    this.#merged = merged;
    for (const [name, value] of Object.entries({ hostsMax, ...options }))
      if (value !== undefined && typeof value !== "number") throw wrongType(name, "number", value);
    this.#verdictOptions = { ...defaultVerdictOptions, ...options };
    this.#thresholds = { ...defaultCheckThresholds, ...options };
    this.#hostsMax = hostsMax;
  }

  get size(): number {
    return this.#hosts.size;
  }

  get isFull(): boolean {
    return this.room <= 0;
  }

  /** The number of further hosts that fit. */
  get room(): number {
    return this.#hostsMax - this.#hosts.size;
  }

  get hosts(): IterableIterator<Host> {
    return this.#hosts.values();
  }

  /**
   * Yields the hosts that are suspect, down or in maintenance, have a late sender or a clock that is behind, or have been mixed. It reads
   * only those and the hosts that have changed since the last call, so it costs little in a healthy fleet.
   */
  *troubled(): Generator<Host, void> {
    for (let at = this.#mayBeTroubled.indexOf(1); at >= 0; at = this.#mayBeTroubled.indexOf(1, at + 1)) {
      const host = this.#hosts.at(at);
      if (host !== undefined && isTroubled(host)) yield host;
      else this.#mayBeTroubled[at] = 0;
    }
  }

  get verdictOptions(): VerdictOptions {
    return this.#verdictOptions;
  }

  /**
   * Changes the expected heartbeat interval. An agent learns the interval only when it registers, so if the old interval was
   * longer, it still applies to each known host until its heartbeats match the new one. A host that is down stays down until its
   * next heartbeat. O(hosts).
   */
  setHeartbeatMs(heartbeatMs: number): void {
    const beforeMs = this.#verdictOptions.heartbeatMs;
    if (heartbeatMs === beforeMs) return;
    this.#verdictOptions = { ...this.#verdictOptions, heartbeatMs };
    for (const host of this.#hosts.values()) {
      const formerMs = host.formerHeartbeatMs ?? beforeMs;
      const isKept = formerMs > heartbeatMs || host.state === "down";
      this.#edit(host).formerHeartbeatMs = isKept ? formerMs : undefined;
    }
  }

  /** The key of the host that an address belongs to. */
  keyAt(address: string): string | undefined {
    return this.#byAddress.get(address);
  }

  /** A host by its id, or by its key while it has none. */
  host(key: string): Host | undefined {
    return this.#hosts.get(key);
  }

  /**
   * Records a sighting. A host that was known only by its address keeps its data when its id becomes known. An address belongs to
   * the host that was last seen there.
   *
   * @param profileOf - returns the host's profile after the sighting
   * @returns the host; undefined when there are too many hosts
   */
  see(sighting: HostSighting, profileOf?: (host: Host) => HostProfile): Host | undefined {
    const { address, hostId } = sighting;
    if (address === undefined && hostId === undefined)
      throw new TypeError("a sighting needs an address or a hostId");
    if (hostId !== undefined && typeof hostId !== "string") throw wrongType("hostId", "string", hostId);
    if (address !== undefined && typeof address !== "string") throw wrongType("address", "string", address);
    if (typeof sighting.atMs !== "number") throw wrongType("atMs", "number", sighting.atMs);
    const known = this.#find(sighting);
    if (known === undefined && this.isFull) return undefined;
    // A known host keeps its string, so that all maps share one copy of it.
    const key = (hostId === known?.key ? known?.key : hostId) ?? known?.key ?? `[${address}]`;
    const host = known === undefined ? emptyHost(key, sighting.atMs) : copyOf(known);
    merge(host, sighting, key);
    host.sources = this.#sourcesAfter(host.sources, sighting);
    if (profileOf !== undefined) host.profile = profileOf(host);
    if (known !== undefined && known.key !== key) this.#hosts.delete(known.key);
    // The host may have dropped its oldest address to stay within the limit.
    if (known !== undefined) for (const before of known.addresses) this.#release(before, known.key);
    if (address !== undefined) this.#claim(address, key);
    for (const kept of host.addresses) this.#byAddress.set(kept, key);
    this.#put(host);
    return host;
  }

  /** Removes a source of a host, and the host with its last source. @returns whether the host was deleted */
  unsee(key: string, source: HostSource): boolean {
    const host = this.#hosts.get(key);
    if (host === undefined) return false;
    const sources = new Map(host.sources);
    sources.delete(source);
    if (sources.size === 0) {
      this.#drop(host);
      return true;
    }
    this.#edit(host).sources = sources;
    return false;
  }

  /**
   * Applies the replicated record of a host that another broker watches.
   *
   * @returns the transition, if its state has changed
   */
  inherit(record: HostRecord): RegistryTransition | undefined {
    const { key, state, sinceMs, reason } = record;
    const before = this.#hosts.get(key);
    if (before === undefined && this.isFull) return undefined;
    const host = before ?? emptyHost(key, sinceMs);
    const isNews = state !== host.state || host.transitions.length === 0;
    const transitions = isNews ? this.#transitionsAfter(host, state, reason, "", sinceMs) : host.transitions;
    const { hostId, addresses, agentVersion, maintenance } = record;
    for (const address of host.addresses) this.#release(address, key);
    for (const address of addresses) this.#claim(address, key);
    const after = this.#edit(host);
    Object.assign(after, splitRecordLabels(record.labels), { agentVersion, maintenance, state, sinceMs });
    after.hostId = hostId === host.key ? host.key : hostId;
    after.addresses = addresses.length === 0 ? empty.addresses : addresses;
    after.transitions = transitions;
    after.sources = this.#recordedSources.intern(
      JSON.stringify([sinceMs, record.sources]),
      () => new Map(record.sources.map(({ source, leaseMs }) => [source, { seenMs: sinceMs, leaseMs }])),
    );
    return isNews ? lastTransitionOf(after) : undefined;
  }

  /** Deletes a host that another broker watched, and that has no replicated record any more. */
  disinherit(key: string): void {
    const host = this.#hosts.get(key);
    if (host !== undefined) this.#drop(host);
  }

  /**
   * Stops watching a host, and returns its state for the next owner. Its checks and heartbeats are cleared here, so that they are
   * not mistaken for current ones later.
   */
  handOver(key: string): HostHandover | undefined {
    const host = this.#hosts.get(key);
    const none = { checks: empty.checks, lastHeartbeatMs: undefined, reporting: undefined };
    this.#change(key, () => none);
    return host;
  }

  /** Starts watching a host that another broker watched; see `takenOver`. */
  takeOver(key: string, takeover: Takeover): void {
    this.#change(key, (host) => {
      const taken = takenOver(host, takeover, this.#verdictOptions);
      let sources: Host["sources"] = empty.sources;
      for (const [source, { seenMs: atMs, leaseMs }] of taken.sources)
        sources = this.#sourcesAfter(sources, { source, leaseMs, atMs });
      return { ...taken, sources, checks: taken.checks.size === 0 ? empty.checks : taken.checks };
    });
  }

  /** Records a heartbeat of a known host. One that is older than the last is ignored. */
  heartbeat(key: string, atMs: number): void {
    const { heartbeatMs } = this.#verdictOptions;
    const host = this.#editKey(key);
    if (host === undefined) return;
    const { lastHeartbeatMs: beforeMs = atMs, formerHeartbeatMs } = host;
    host.lastHeartbeatMs = Math.max(beforeMs, atMs);
    if (formerHeartbeatMs === undefined) return;
    const isFollowing = atMs > beforeMs && atMs - beforeMs <= heartbeatMs * followingIntervals;
    if (isFollowing || formerHeartbeatMs <= heartbeatMs) host.formerHeartbeatMs = undefined;
  }

  /** Records whether a host is reporting normally, is late or is silent. */
  report(key: string, reporting: Reporting | undefined): void {
    const host = this.#editKey(key);
    if (host === undefined) return;
    if (!standsFor(this.#lastReporting, reporting)) this.#lastReporting = reporting;
    host.reporting = this.#lastReporting;
    host.lastReportMs = Math.max(host.lastReportMs ?? 0, reporting?.lastMs ?? 0) || undefined;
  }

  /** Shifts all times of a host after a step of the wall clock, so that their ages stay the same. */
  clockSet(key: string, byMs: number): void {
    const moved = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms + byMs);
    this.#change(key, (host) => ({
      sinceMs: host.sinceMs + byMs,
      lastReportMs: moved(host.lastReportMs),
      lastHeartbeatMs: moved(host.lastHeartbeatMs),
      reporting: host.reporting && { ...host.reporting, lastMs: host.reporting.lastMs + byMs },
      profile: host.profile && {
        ...host.profile,
        firstReportMs: moved(host.profile.firstReportMs),
        ...(host.profile.agentStoppedMs !== undefined && {
          agentStoppedMs: host.profile.agentStoppedMs + byMs,
        }),
      },
      sources: mapped(host.sources, (source) => ({ ...source, seenMs: source.seenMs + byMs })),
      checks: mapped(host.checks, (check) => ({
        ...check,
        last: check.last && { ...check.last, atMs: check.last.atMs + byMs },
      })),
    }));
  }

  /** Records the result of a check. */
  checked(key: string, result: CheckResult): void {
    this.#change(key, (host) => {
      const before = host.checks.get(result.checkId) ?? newCheck;
      const after = afterResult(before, result, this.#thresholds);
      if (after === before) return undefined;
      const checks = new Map(host.checks).set(result.checkId, after);
      const strip = [...host.strip.slice(1 - stripMax), { atMs: result.atMs, status: result.status }];
      return { checks, strip };
    });
  }

  /** Deletes the results of all checks that are not in `checkIds`. */
  keepChecks(key: string, checkIds: ReadonlySet<string>): void {
    this.#change(key, (host) => {
      const checks = new Map([...host.checks].filter(([checkId]) => checkIds.has(checkId)));
      return checks.size === host.checks.size ? undefined : { checks };
    });
  }

  /** Begins a host's maintenance, or ends it with undefined. */
  maintain(key: string, maintenance: Maintenance | undefined): void {
    this.#change(key, () => ({ maintenance }));
  }

  /** Replaces a host's labels, except those that come from its series. */
  relabel(key: string, labels: ReadonlyMap<string, string>): void {
    this.#change(key, (host) => withLabels(host, { given: labels }));
  }

  /** Replaces the labels that come from a host's series. A host without a profile gets none. @returns false if nothing has changed */
  setSharedLabels(key: string, shared: ReadonlyMap<string, string>): boolean {
    const host = this.#hosts.get(key);
    if (host === undefined) return false;
    const { labels, profile } = withLabels(host, { shared });
    if (labels === host.labels && profile === host.profile) return false;
    const after = this.#edit(host);
    after.labels = labels;
    after.profile = profile;
    return true;
  }

  setProfile(key: string, profile: HostProfile): void {
    const host = this.#editKey(key);
    if (host !== undefined) host.profile = profile;
  }

  /** Whether {@link judge} would leave a host as it is, whatever its `mayFall` returns. It allocates nothing for a healthy host. */
  isSettled(host: Host, nowMs: number): boolean {
    const { state, transitions, maintenance } = host;
    if (transitions.length === 0 || maintenance !== undefined || hasExpired(host, nowMs)) return false;
    return verdictOn(host, nowMs, true, this.#verdictOptions).state === state;
  }

  /**
   * Evaluates the states of all hosts, or of some. O(hosts).
   *
   * @param mayFall - whether a host may be marked as down now
   * @returns the changes, sorted by key; hosts that became forgotten are deleted
   */
  judge(
    nowMs: number,
    mayFall: (host: Host) => boolean = () => true,
    keys?: Iterable<string>,
  ): RegistryTransition[] {
    const transitions: RegistryTransition[] = [];
    for (const key of keys ?? this.#hosts.keys()) {
      const seen = this.#hosts.get(key);
      const host = seen && this.#withoutExpired(seen, nowMs);
      if (host === undefined) continue;
      const verdict = verdictOn(host, nowMs, mayFall(host), this.#verdictOptions);
      const { state, reason } = verdict;
      if (state === host.state && host.transitions.length > 0) continue;
      const evidence = verdict.evidenceOf(host).slice(0, evidenceMax);
      const after = this.#edit(host);
      after.transitions = this.#transitionsAfter(host, state, reason, evidence, nowMs);
      after.state = state;
      after.sinceMs = verdict.sinceMs ?? nowMs;
      if (state === "forgotten") this.#drop(after);
      transitions.push(lastTransitionOf(after));
    }
    transitions.sort((a, b) => (a.key < b.key ? -1 : 1));
    return transitions;
  }

  #find({ address, hostId }: HostSighting): Host | undefined {
    const byId = hostId === undefined ? undefined : this.#hosts.get(hostId);
    if (byId !== undefined || address === undefined) return byId;
    const there = this.#hosts.get(this.#byAddress.get(address) ?? "");
    // If a host with another id had this address, this is a different host that has taken the address over.
    return hostId !== undefined && there?.hostId !== undefined ? undefined : there;
  }

  /** Assigns an address to a host, and removes it from any other. */
  #claim(address: string, key: string): void {
    const before = this.#byAddress.get(address);
    this.#byAddress.set(address, key);
    const other = before === undefined || before === key ? undefined : this.#hosts.get(before);
    if (other === undefined) return;
    // A host that was known only by this address is the same host.
    if (other.hostId === undefined) {
      this.#hosts.delete(other.key);
      this.#merged?.(other.key);
    } else this.#edit(other).addresses = other.addresses.filter((each) => each !== address);
  }

  #release(address: string, key: string): void {
    if (this.#byAddress.get(address) === key) this.#byAddress.delete(address);
  }

  /** Replaces a host with a copy, which the caller changes before anything else reads it. */
  #edit(host: Host): HostDraft {
    const copy = copyOf(host);
    this.#put(copy);
    return copy;
  }

  #put(host: Host): void {
    const index = this.#hosts.set(host.key, host);
    if (index >= this.#mayBeTroubled.length) {
      const grown = new Uint8Array(2 * index + 16);
      grown.set(this.#mayBeTroubled);
      this.#mayBeTroubled = grown;
    }
    this.#mayBeTroubled[index] = 1;
  }

  #editKey(key: string): HostDraft | undefined {
    const host = this.#hosts.get(key);
    return host && this.#edit(host);
  }

  /** @param change - returns the fields that change; undefined for none */
  #change(key: string, change: (host: Host) => Partial<Host> | undefined): void {
    const host = this.#hosts.get(key);
    const changed = host && change(host);
    if (changed !== undefined) Object.assign(this.#edit(host!), changed);
  }

  /** Hosts that are known only from their reports share one map with all that were seen within {@link sharedLeaseMs}. */
  #sourcesAfter(
    sources: Host["sources"],
    { source, leaseMs, atMs }: Pick<HostSighting, "source" | "leaseMs" | "atMs">,
  ): Host["sources"] {
    const isOnlyReported = source === "report" && sources.size === (sources.has(source) ? 1 : 0);
    if (!isOnlyReported) return new Map(sources).set(source, { seenMs: atMs, leaseMs });
    const last = this.#lastSources.get(source);
    const earlierMs = last === undefined || last.leaseMs !== leaseMs ? -1 : atMs - last.seenMs;
    if (earlierMs < 0 || earlierMs > Math.min(sharedLeaseMs, (leaseMs ?? 0) * sharedLeaseShare))
      this.#lastSources = new Map([[source, { seenMs: atMs, leaseMs }]]);
    return this.#lastSources;
  }

  /** Hosts that have always changed together share their list of transitions. */
  #transitionsAfter(
    { state, transitions: before }: Host,
    to: Host["state"],
    reason: string,
    evidence: string,
    atMs: number,
  ): Host["transitions"] {
    const from = before.length === 0 ? undefined : state;
    const seq = (before.at(-1)?.seq ?? 0) + 1;
    const shared = this.#lastTransitions;
    const last = shared?.after.at(-1);
    const isSame =
      last?.atMs === atMs &&
      last.seq === seq &&
      last.from === from &&
      last.to === to &&
      last.reason === reason &&
      last.evidence === evidence;
    if (isSame && shared!.before === before) return shared!.after;
    const transition: HostTransition = isSame ? last : { seq, from, to, reason, evidence, atMs };
    const after = before.slice(1 - transitionsMax).concat(transition);
    this.#lastTransitions = { before, after };
    return after;
  }

  /** Removes expired sources and maintenance; undefined when the last source has expired, and the host was deleted. */
  #withoutExpired(host: Host, nowMs: number): Host | undefined {
    const isOver = host.maintenance?.untilMs !== undefined && host.maintenance.untilMs <= nowMs;
    if (!isOver && !hasExpired(host, nowMs)) return host;
    const sources = new Map(
      [...host.sources].filter(([source, state]) => !isOverdue(host, source, state, nowMs)),
    );
    if (sources.size === 0) {
      this.#drop(host);
      return undefined;
    }
    const after = this.#edit(host);
    after.sources = sources;
    if (isOver) after.maintenance = undefined;
    return after;
  }

  #drop({ key, addresses }: Host): void {
    this.#hosts.delete(key);
    for (const address of addresses) this.#release(address, key);
  }
}

function isTroubled({ state, maintenance, reporting, profile }: Host): boolean {
  return (
    state === "down" ||
    state === "suspect" ||
    maintenance !== undefined ||
    reporting?.behindMs !== undefined ||
    profile?.mixedUntilMs !== undefined ||
    profile?.sender?.isLate === true
  );
}

function mapped<Key, Value>(
  map: ReadonlyMap<Key, Value>,
  change: (value: Value) => Value,
): ReadonlyMap<Key, Value> {
  return new Map([...map].map(([key, value]) => [key, change(value)]));
}

/** Whether a lease has expired, or there is no source. */
function hasExpired(host: Host, nowMs: number): boolean {
  const report = host.sources.size === 1 ? host.sources.get("report") : undefined;
  if (report !== undefined) return isOverdue(host, "report", report, nowMs);
  for (const [source, state] of host.sources) if (isOverdue(host, source, state, nowMs)) return true;
  return host.sources.size === 0;
}

function isOverdue(
  { state }: Host,
  source: HostSource,
  { seenMs, leaseMs }: HostSourceState,
  nowMs: number,
): boolean {
  // A host that is down cannot renew the lease of its reports, and its deletion would look like a recovery.
  if (source === "report" && state === "down") return false;
  return leaseMs !== undefined && nowMs >= seenMs + leaseMs;
}

/** Empty collections that all new hosts share, to save memory. They are replaced, never modified. */
const empty = {
  addresses: [],
  labels: new Map(),
  sources: new Map(),
  checks: new Map(),
  strip: [],
  transitions: [],
} as const satisfies Partial<Host>;

type HostDraft = { -readonly [Name in keyof Host]: Host[Name] };

/** Every host is created here, so that all have one layout with their fields in the object itself. A spread would not ensure that. */
function copyOf(host: Host): HostDraft {
  return {
    key: host.key,
    hostId: host.hostId,
    addresses: host.addresses,
    labels: host.labels,
    sources: host.sources,
    agentVersion: host.agentVersion,
    state: host.state,
    sinceMs: host.sinceMs,
    maintenance: host.maintenance,
    lastReportMs: host.lastReportMs,
    lastHeartbeatMs: host.lastHeartbeatMs,
    formerHeartbeatMs: host.formerHeartbeatMs,
    reporting: host.reporting,
    profile: host.profile,
    checks: host.checks,
    strip: host.strip,
    transitions: host.transitions,
  };
}

const blank = copyOf({
  ...empty,
  ...{ hostId: undefined, agentVersion: undefined, maintenance: undefined },
  ...{ lastReportMs: undefined, lastHeartbeatMs: undefined },
  key: "",
  state: "discovered",
  sinceMs: 0,
});

function emptyHost(key: string, atMs: number): HostDraft {
  const host = copyOf(blank);
  host.key = key;
  host.sinceMs = atMs;
  return host;
}

/** Applies all of a sighting but its source. */
function merge(
  host: HostDraft,
  { source, address, hostId, labels, agentVersion, atMs }: HostSighting,
  key: string,
): void {
  if (labels !== undefined) Object.assign(host, withLabels(host, { given: labels }));
  if (address !== undefined)
    host.addresses = [...host.addresses.filter((each) => each !== address).slice(1 - addressesMax), address];
  host.key = key;
  if (hostId !== undefined) host.hostId = key;
  host.agentVersion = agentVersion ?? host.agentVersion;
  if (source === "report") host.lastReportMs = Math.max(host.lastReportMs ?? atMs, atMs);
}

function lastTransitionOf({ key, transitions, maintenance }: Host): RegistryTransition {
  const { seq, from, to, reason, evidence, atMs } = transitions.at(-1)!;
  return { seq, from, to, reason, evidence, atMs, key, isInMaintenance: maintenance !== undefined };
}

/** The times of a host that reports normally are not kept up to date, so those of a slightly earlier host serve as well. */
function standsFor(shared: Reporting | undefined, own: Reporting | undefined): boolean {
  if (shared === undefined || own === undefined || shared.is !== own.is || shared.behindMs !== own.behindMs)
    return false;
  if (own.is !== "regular") return shared.lastMs === own.lastMs && shared.intervalMs === own.intervalMs;
  return (
    Math.abs(own.lastMs - shared.lastMs) <= sharedReportMs && areClose(shared.intervalMs, own.intervalMs)
  );
}

function wrongType(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`expected ${name} to be a ${expected}, got ${String(value)} of type ${typeof value}`);
}
