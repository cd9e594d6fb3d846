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
import { splitRecordLabels, withLabels } from "./host-profile.ts";
import type { HostRecord } from "./host-record.ts";
import { type HostHandover, type Takeover, takenOver } from "./takeover.ts";
import { defaultVerdictOptions, type VerdictOptions, verdictOn } from "./verdict.ts";

export interface HostRegistryOptions extends Partial<VerdictOptions>, Partial<CheckThresholds> {
  /** The maximum number of hosts. Default 100,000. At the limit, a host must be removed before another is added. */
  readonly hostsMax?: number;
}

const optionNames = ["hostsMax", ...Object.keys({ ...defaultVerdictOptions, ...defaultCheckThresholds })];

/** A host has adopted the new heartbeat interval once two heartbeats are at most this many intervals apart. */
const followingIntervals = 1.25;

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
  readonly #hosts = new Map<string, Host>();
  /** Keys by address. */
  readonly #byAddress = new Map<string, string>();

  /** @throws {TypeError} when an option is not a number */
  constructor({ hostsMax = 100_000, ...options }: HostRegistryOptions = {}) {
    for (const [name, value] of Object.entries({ hostsMax, ...options }))
      if (optionNames.includes(name) && value !== undefined && typeof value !== "number")
        throw wrongType(name, "number", value);
    this.#verdictOptions = { ...defaultVerdictOptions, ...options };
    this.#thresholds = { ...defaultCheckThresholds, ...options };
    this.#hostsMax = hostsMax;
  }

  get size(): number {
    return this.#hosts.size;
  }

  get isFull(): boolean {
    return this.#hosts.size >= this.#hostsMax;
  }

  get hosts(): IterableIterator<Host> {
    return this.#hosts.values();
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
    for (const [key, host] of this.#hosts) {
      const formerMs = host.formerHeartbeatMs ?? beforeMs;
      const isKept = formerMs > heartbeatMs || host.state === "down";
      this.#hosts.set(key, { ...host, formerHeartbeatMs: isKept ? formerMs : undefined });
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
   * @returns the host; undefined when there are too many hosts
   */
  see(sighting: HostSighting): Host | undefined {
    const { address, hostId } = sighting;
    if (address === undefined && hostId === undefined)
      throw new TypeError("a sighting needs an address or a hostId");
    if (hostId !== undefined && typeof hostId !== "string") throw wrongType("hostId", "string", hostId);
    if (address !== undefined && typeof address !== "string") throw wrongType("address", "string", address);
    if (typeof sighting.atMs !== "number") throw wrongType("atMs", "number", sighting.atMs);
    const known = this.#find(sighting);
    if (known === undefined && this.isFull) return undefined;
    const key = hostId ?? known?.key ?? `[${address}]`;
    const base = known ?? emptyHost(key, sighting.atMs);
    const host = merged(base, sighting, key);
    if (known !== undefined && known.key !== key) this.#hosts.delete(known.key);
    // The host may have dropped its oldest address to stay within the limit.
    if (known !== undefined) for (const before of known.addresses) this.#release(before, known.key);
    if (address !== undefined) this.#claim(address, key);
    for (const kept of host.addresses) this.#byAddress.set(kept, key);
    this.#hosts.set(key, host);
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
    this.#hosts.set(key, { ...host, sources });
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
    const from = host.transitions.length === 0 ? undefined : host.state;
    const seq = (host.transitions.at(-1)?.seq ?? 0) + 1;
    const transition: HostTransition = { seq, from, to: state, reason, evidence: "", atMs: sinceMs };
    const transitions = isNews
      ? [...host.transitions.slice(1 - transitionsMax), transition]
      : host.transitions;
    const { hostId, addresses, agentVersion, maintenance } = record;
    const { labels, profile } = splitRecordLabels(record.labels);
    const sources = new Map(
      record.sources.map(({ source, leaseMs }) => [source, { seenMs: sinceMs, leaseMs }]),
    );
    for (const address of host.addresses) this.#release(address, key);
    for (const address of addresses) this.#claim(address, key);
    const known = { hostId, addresses, labels, profile, sources, agentVersion, maintenance };
    this.#hosts.set(key, { ...host, ...known, state, sinceMs, transitions });
    return isNews ? { ...transition, key, isInMaintenance: maintenance !== undefined } : undefined;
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
    const none = { checks: new Map(), lastHeartbeatMs: undefined, reporting: undefined };
    if (host !== undefined) this.#hosts.set(key, { ...host, ...none });
    return host;
  }

  /** Starts watching a host that another broker watched; see `takenOver`. */
  takeOver(key: string, takeover: Takeover): void {
    this.#change(key, (host) => takenOver(host, takeover, this.#verdictOptions));
  }

  /** Records a heartbeat of a known host. One that is older than the last is ignored. */
  heartbeat(key: string, atMs: number): void {
    const { heartbeatMs } = this.#verdictOptions;
    this.#change(key, (host) => {
      const { lastHeartbeatMs: beforeMs = atMs, formerHeartbeatMs } = host;
      const beaten = { ...host, lastHeartbeatMs: Math.max(beforeMs, atMs) };
      if (formerHeartbeatMs === undefined) return beaten;
      const isFollowing = atMs > beforeMs && atMs - beforeMs <= heartbeatMs * followingIntervals;
      return isFollowing || formerHeartbeatMs <= heartbeatMs
        ? { ...beaten, formerHeartbeatMs: undefined }
        : beaten;
    });
  }

  /** Records whether a host is reporting normally, is late or is silent. */
  report(key: string, reporting: Reporting | undefined): void {
    this.#change(key, (host) => {
      const lastReportMs = Math.max(host.lastReportMs ?? 0, reporting?.lastMs ?? 0) || undefined;
      return { ...host, reporting, lastReportMs };
    });
  }

  /** Shifts all times of a host after a step of the wall clock, so that their ages stay the same. */
  clockSet(key: string, byMs: number): void {
    const moved = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms + byMs);
    this.#change(key, (host) => ({
      ...host,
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
      if (after === before) return host;
      const checks = new Map(host.checks).set(result.checkId, after);
      const strip = [...host.strip.slice(1 - stripMax), { atMs: result.atMs, status: result.status }];
      return { ...host, checks, strip };
    });
  }

  /** Deletes the results of all checks that are not in `checkIds`. */
  keepChecks(key: string, checkIds: ReadonlySet<string>): void {
    this.#change(key, (host) => {
      const checks = new Map([...host.checks].filter(([checkId]) => checkIds.has(checkId)));
      return checks.size === host.checks.size ? host : { ...host, checks };
    });
  }

  /** Begins a host's maintenance, or ends it with undefined. */
  maintain(key: string, maintenance: Maintenance | undefined): void {
    this.#change(key, (host) => ({ ...host, maintenance }));
  }

  /** Replaces a host's labels, except those that come from its series. */
  relabel(key: string, labels: ReadonlyMap<string, string>): void {
    this.#change(key, (host) => withLabels(host, { given: labels }));
  }

  /** Replaces the labels that come from a host's series. A host without a profile gets none. */
  setSharedLabels(key: string, shared: ReadonlyMap<string, string>): void {
    this.#change(key, (host) => withLabels(host, { shared }));
  }

  setProfile(key: string, profile: HostProfile): void {
    this.#change(key, (host) => ({ ...host, profile }));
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
      const evidence = verdict.evidence.slice(0, evidenceMax);
      if (state === host.state && host.transitions.length > 0) continue;
      const from = host.transitions.length === 0 ? undefined : host.state;
      const seq = (host.transitions.at(-1)?.seq ?? 0) + 1;
      const transition: HostTransition = { seq, from, to: state, reason, evidence, atMs: nowMs };
      const after = {
        ...host,
        state,
        sinceMs: verdict.sinceMs ?? nowMs,
        transitions: [...host.transitions.slice(1 - transitionsMax), transition],
      };
      this.#hosts.set(key, after);
      if (state === "forgotten") this.#drop(after);
      transitions.push({ ...transition, key, isInMaintenance: host.maintenance !== undefined });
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
    if (other.hostId === undefined) this.#hosts.delete(other.key);
    else
      this.#hosts.set(other.key, { ...other, addresses: other.addresses.filter((each) => each !== address) });
  }

  #release(address: string, key: string): void {
    if (this.#byAddress.get(address) === key) this.#byAddress.delete(address);
  }

  #change(key: string, change: (host: Host) => Host): void {
    const host = this.#hosts.get(key);
    if (host !== undefined) this.#hosts.set(key, change(host));
  }

  /** Removes expired sources and maintenance; undefined when the last source has expired, and the host was deleted. */
  #withoutExpired(host: Host, nowMs: number): Host | undefined {
    const isOver = host.maintenance?.untilMs !== undefined && host.maintenance.untilMs <= nowMs;
    if (!isOver && !hasExpired(host, nowMs)) return host;
    const sources = new Map([...host.sources].filter((source) => !isOverdue(host, source, nowMs)));
    if (sources.size === 0) {
      this.#drop(host);
      return undefined;
    }
    const after = { ...host, sources, maintenance: isOver ? undefined : host.maintenance };
    this.#hosts.set(host.key, after);
    return after;
  }

  #drop({ key, addresses }: Host): void {
    this.#hosts.delete(key);
    for (const address of addresses) this.#release(address, key);
  }
}

function mapped<Key, Value>(
  map: ReadonlyMap<Key, Value>,
  change: (value: Value) => Value,
): ReadonlyMap<Key, Value> {
  return new Map([...map].map(([key, value]) => [key, change(value)]));
}

/** Whether a lease has expired, or there is no source. */
function hasExpired(host: Host, nowMs: number): boolean {
  for (const source of host.sources) if (isOverdue(host, source, nowMs)) return true;
  return host.sources.size === 0;
}

function isOverdue(
  { state }: Host,
  [source, { seenMs, leaseMs }]: [HostSource, HostSourceState],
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

function emptyHost(key: string, atMs: number): Host {
  const none = { hostId: undefined, agentVersion: undefined, maintenance: undefined };
  const never = { lastReportMs: undefined, lastHeartbeatMs: undefined };
  return { key, ...none, ...never, ...empty, state: "discovered", sinceMs: atMs };
}

function merged(
  host: Host,
  { source, address, hostId, labels, agentVersion, leaseMs, atMs }: HostSighting,
  key: string,
): Host {
  const others = host.addresses.filter((each) => each !== address);
  const addresses = address === undefined ? host.addresses : [...others.slice(1 - addressesMax), address];
  const sources = new Map(host.sources).set(source, { seenMs: atMs, leaseMs });
  const lastReportMs = source === "report" ? Math.max(host.lastReportMs ?? atMs, atMs) : host.lastReportMs;
  return {
    ...(labels === undefined ? host : withLabels(host, { given: labels })),
    key,
    hostId: hostId ?? host.hostId,
    addresses,
    sources,
    agentVersion: agentVersion ?? host.agentVersion,
    lastReportMs,
  };
}

function wrongType(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`expected ${name} to be a ${expected}, got ${String(value)} of type ${typeof value}`);
}
