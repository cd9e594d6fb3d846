import {
  freshMs,
  type HeardReport,
  type HostKind,
  type HostOrigin,
  type MachineIdentity,
  ReportRhythm,
  strongerKind,
} from "@mon/hostmgr/internal";
import type { SenderLink } from "@mon/intake";
import type { Fragment } from "@mon/store";
import { firstSampleOf, HostRecords, isInternalHost, slotsOf } from "@mon/store/internal";
import { beginsWithStaleMarker, FailedTargets, type LifeSign, lifeSignOf } from "./life-sign.ts";
import { hostOriginOf, identitiesOf, inspect, isLocalName, signatureOf } from "./report-inspection.ts";
import { Route, SenderLog } from "./senders/sender-log.ts";

/** What the reports of a host have shown so far. */
export interface Shown {
  readonly kind: HostKind;
  readonly origin?: HostOrigin | undefined;
  readonly sender?: string | undefined;
}

/** Dependencies of {@link ReportListener}. */
export interface ReportListenerDeps {
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly monotonicNow: () => number;
  /** Whether other brokers watch some of the hosts, and need to know their report intervals. */
  readonly hasPeers: boolean;
  /** Maximum number of remembered hosts. Above it, the host that was added first is evicted, but machines get another turn. */
  readonly hostsMax: number;
  /** Called twice a minute for a reporting host, and when `shown` changes. `oldLabels` is set for a host with only old samples. */
  readonly seen: (hostId: string, shown: Shown, oldLabels?: ReadonlyMap<string, string>) => void;
  /** Called twice a minute for an id that is the name of a job or of a sender, and not of a host. */
  readonly unnamed: (id: string) => void;
  /** Called for each report, to pass it on to the broker that watches the host. */
  readonly heard: (hostId: string, report: HeardReport) => void;
  /** Called with the labels that the series of a report share, every few minutes for each program of a host. */
  readonly sawLabels: (hostId: string, labels: ReadonlyMap<string, string>) => void;
  /** Called every few seconds for each machine that calls itself `localhost`. */
  readonly sawIdentity: (hostId: string, identity: MachineIdentity) => void;
}

/** How often a sighting is emitted for a host that keeps reporting, in milliseconds. */
const sightingEveryMs = 30_000;
/** {@link ReportListener.repeat} skips hosts that have been silent for longer than this, in milliseconds. */
const repeatedMs = 3_600_000;
/** Reports of a host that arrive within this many milliseconds of each other count as one. */
const togetherMs = 100;
/**
 * Reading all series of a report is expensive, so it is done once per signature and period, for at most `reportsMax` signatures
 * per host.
 */
const inspection = { periodMs: 300_000, reportsMax: 16 } as const;
/** The corresponding limits for detecting machines that share a local name. Here every report counts, whatever its signature. */
const identification = { periodMs: 5_000, reportsMax: 8 } as const;
/** How many machines in a row an eviction passes over. */
const sparedMax = 8;
const never = Number.NEGATIVE_INFINITY;

/** The state of a host that reports to this broker. Times are on the monotonic clock, except for report timestamps. */
class HeardHost {
  readonly hostId: string;
  readonly hasLocalName: boolean;
  kind: HostKind = "history";
  origin: HostOrigin | undefined;
  /** Whether the sender's protocol has identified the host as a process or a pod. */
  isInstance = false;
  heardMs: number = never;
  seenMs: number = never;
  /** When it was last seen with old, derived or unnamed samples. */
  notedMs: number = never;
  /** The host's newest timestamp, and the latest of the timestamps that arrived afterwards without exceeding it. */
  newestTimestampMs: number = never;
  behindTimestampMs: number = never;
  behindMs: number = never;
  /** The arrival and the timestamp of the last report that was both old and not the newest. */
  oldMs: number = never;
  oldTimestampMs: number = never;
  failed: FailedTargets | undefined;
  /** Set once a report has come by a call that may carry other hosts. */
  route: Route | undefined;
  isForwarded = false;
  /** The start of the current period of inspections, the signatures that were inspected in it, and the last report's layout. */
  inspectedMs: number = never;
  signatures: number[] = [];
  layoutSerial = 0;
  identifiedMs: number = never;
  identifiedReports = 0;
  /** These two are undefined on a standalone broker, where the monitor learns the report interval itself. */
  last: HeardReport | undefined;
  rhythm: ReportRhythm | undefined;

  constructor(hostId: string) {
    this.hostId = hostId;
    this.hasLocalName = isLocalName(hostId);
  }
}

/**
 * Turns the reports that this broker receives into events for the brokers that watch the hosts. It runs on the write path, so
 * it rate-limits sightings and reads the full content of only a few reports.
 */
export class ReportListener {
  readonly senders: SenderLog;
  readonly #deps: ReportListenerDeps;
  readonly #hosts = new HostRecords<HeardHost>();

  constructor(deps: ReportListenerDeps) {
    this.#deps = deps;
    const { now, monotonicNow, hostsMax: sendersMax } = deps;
    this.senders = new SenderLog({
      now,
      monotonicNow,
      sendersMax,
      routeOf: (id) => this.#hosts.get(id)?.route,
    });
  }

  /** Records reports that have just arrived. Each takes O(1), apart from a few inspections per host and minute. */
  received(reports: readonly Fragment[], link?: SenderLink): void {
    const atMs = this.#deps.now();
    const monotonicMs = this.#deps.monotonicNow();
    const first = reports[0];
    const hasSeveralHosts = reports.some(({ hostId }) => hostId !== first?.hostId);
    const channel =
      link && this.senders.channelOf(link, first && this.#hosts.get(first.hostId)?.route, hasSeveralHosts);
    let mate: Route | undefined;
    for (const report of reports) {
      const { timestampMs } = report;
      const host = this.#hostOf(report);
      if (host === undefined) continue;
      if (channel !== undefined) {
        host.route ??= new Route(host.hostId);
        this.senders.note(channel, host.route, mate, timestampMs, atMs, monotonicMs);
        if (host.route.isWitness) mate = host.route;
      }
      const isFresh = atMs - timestampMs <= freshMs;
      if (monotonicMs - host.heardMs < togetherMs && !beginsWithStaleMarker(firstSampleOf(report))) {
        if (timestampMs > host.newestTimestampMs) host.newestTimestampMs = Math.min(timestampMs, atMs);
        host.route?.lived();
        if (isFresh) this.#inspect(host, report, monotonicMs);
      } else if (isFresh || timestampMs > host.newestTimestampMs) this.#read(host, report, atMs, monotonicMs);
      else if (monotonicMs - host.oldMs >= togetherMs) this.#readOld(host, report, atMs, monotonicMs);
    }
  }

  /** Records imported reports. Their hosts are listed but not watched, however recent the samples are. */
  receivedHistory(reports: readonly Fragment[]): void {
    const monotonicMs = this.#deps.monotonicNow();
    for (const report of reports) {
      const host = this.#hostOf(report);
      if (host === undefined || monotonicMs - host.notedMs < sightingEveryMs) continue;
      const sign = signOf(report);
      if (sign !== "alive" && sign !== "derived" && sign !== "unnamed") continue;
      host.notedMs = monotonicMs;
      if (sign !== "unnamed") this.#seeHistory(host, report);
    }
  }

  /** Records that a host id belongs to a process or a pod. Call this before its reports are submitted. */
  sawInstance(hostId: string): void {
    (this.#hosts.get(hostId) ?? this.#add(hostId)).isInstance = true;
  }

  /** Emits the last report of each host again, because the hosts may have new owners. O(hosts). */
  repeat(): void {
    const oldestMs = this.#deps.now() - repeatedMs;
    for (const { hostId, last } of this.#hosts.all)
      if (last !== undefined && last.atMs > oldestMs) this.#deps.heard(hostId, last);
  }

  #hostOf({ hostId, hostHash }: Fragment): HeardHost | undefined {
    return this.#hosts.get(hostId, hostHash) ?? (isInternalHost(hostId) ? undefined : this.#add(hostId));
  }

  #add(hostId: string): HeardHost {
    const host = new HeardHost(hostId);
    if (this.#hosts.size >= this.#deps.hostsMax) {
      // Otherwise a stream of functions would displace what is known of machines and their senders.
      for (let i = 0; i < sparedMax && this.#hosts.first!.kind === "machine"; i++)
        this.#hosts.set(this.#hosts.first!);
      this.#hosts.delete(this.#hosts.first!.hostId);
    }
    this.#hosts.set(host);
    return host;
  }

  #read(host: HeardHost, report: Fragment, atMs: number, monotonicMs: number): void {
    const { hostId, timestampMs } = report;
    const delayMs = atMs - timestampMs;
    const isFresh = delayMs <= freshMs;
    const sign = isFresh ? followTargets(host, report) : signOf(report);
    if (host.route !== undefined) {
      host.route.isWitness ||= !host.hasLocalName && (sign === "alive" || sign === "failed");
      if (sign === "alive") host.route.lived();
    }
    if (sign === "end") this.#deps.heard(hostId, { atMs, delayMs, isLast: true });
    else if (sign === "alive" && isFresh) {
      this.#inspect(host, report, monotonicMs);
      if (
        monotonicMs - host.seenMs >= sightingEveryMs ||
        (!host.isForwarded && this.#senderOf(host) !== undefined)
      )
        this.#see(host, "sender", monotonicMs);
    } else if (sign !== "failed" && sign !== "none" && monotonicMs - host.notedMs >= sightingEveryMs) {
      host.notedMs = monotonicMs;
      if (sign === "unnamed") this.#deps.unnamed(hostId);
      else this.#seeHistory(host, report);
    }
    // The owner gets old reports, too: they may be the backlog of a host that it watches.
    if (sign === "alive" && advance(host, timestampMs, atMs, monotonicMs))
      this.#heard(host, atMs, delayMs, monotonicMs);
  }

  /**
   * Passes on an old report that precedes the newest one, so that the owner can tell whether the host's clock was set back. It has its
   * own rate limit, because a backfill must not displace the host's current reports.
   */
  #readOld(host: HeardHost, report: Fragment, atMs: number, monotonicMs: number): void {
    const { hostId, timestampMs } = report;
    if (timestampMs === host.oldTimestampMs || timestampMs === host.newestTimestampMs) return;
    if (signOf(report) !== "alive") return;
    host.oldMs = monotonicMs;
    host.oldTimestampMs = timestampMs;
    this.#deps.heard(hostId, { atMs, delayMs: atMs - timestampMs });
    if (monotonicMs - host.notedMs < sightingEveryMs) return;
    host.notedMs = monotonicMs;
    this.#seeHistory(host, report);
  }

  #seeHistory({ hostId, kind }: HeardHost, report: Fragment): void {
    this.#deps.seen(
      hostId,
      { kind: "history" },
      kind === "history" ? inspect(report.bytes)?.labels : undefined,
    );
  }

  #see(host: HeardHost, shown: HostKind, monotonicMs: number): void {
    host.kind = strongerKind(strongerKind(host.kind, shown), host.isInstance ? "instance" : shown);
    host.seenMs = monotonicMs;
    const sender = this.#senderOf(host);
    host.isForwarded = sender !== undefined;
    this.#deps.seen(host.hostId, {
      kind: host.kind,
      origin: host.origin,
      ...(sender !== undefined && { sender }),
    });
  }

  #senderOf({ route }: HeardHost): string | undefined {
    return route && this.senders.senderOf(route);
  }

  /** Reads all series of a fresh report, unless one like it was read recently. */
  #inspect(host: HeardHost, report: Fragment, monotonicMs: number): void {
    this.#inspectSeries(host, report, monotonicMs);
    if (host.hasLocalName) this.#identify(host, report, monotonicMs);
  }

  #inspectSeries(host: HeardHost, report: Fragment, monotonicMs: number): void {
    const { hostId, layout } = report;
    if (monotonicMs - host.inspectedMs >= inspection.periodMs) {
      host.inspectedMs = monotonicMs;
      host.signatures = [];
    } else if (layout?.serial === host.layoutSerial || host.signatures.length >= inspection.reportsMax)
      return;
    host.layoutSerial = layout?.serial ?? 0;
    const signature = signatureOf(firstSampleOf(report));
    if (host.signatures.includes(signature)) return;
    // `push` would reserve 17 elements, and most hosts have one signature.
    host.signatures = host.signatures.concat(signature);
    const { bytes } = report;
    const found = inspect(bytes);
    if (found !== undefined) host.route?.sawLabels(found.labels);
    const { kind, origin } = host;
    if (origin !== "own") host.origin = hostOriginOf(bytes) ?? origin;
    if (strongerKind(kind, found?.kind ?? kind) !== kind || host.origin !== origin)
      this.#see(host, found?.kind ?? "sender", monotonicMs);
    if (found !== undefined) this.#deps.sawLabels(hostId, found.labels);
  }

  #identify(host: HeardHost, report: Fragment, monotonicMs: number): void {
    if (monotonicMs - host.identifiedMs >= identification.periodMs) {
      host.identifiedMs = monotonicMs;
      host.identifiedReports = 0;
    }
    if (host.identifiedReports >= identification.reportsMax) return;
    host.identifiedReports++;
    for (const identity of identitiesOf(report.bytes, report.timestampMs))
      this.#deps.sawIdentity(report.hostId, identity);
  }

  #heard(host: HeardHost, atMs: number, delayMs: number, monotonicMs: number): void {
    const { hasPeers, heard } = this.#deps;
    const { hostId } = host;
    host.heardMs = monotonicMs;
    if (!hasPeers || delayMs > freshMs) {
      heard(hostId, { atMs, delayMs });
      return;
    }
    if (host.rhythm === undefined) host.rhythm = new ReportRhythm(monotonicMs, delayMs);
    else host.rhythm.heard(monotonicMs, delayMs);
    const { intervalMs, ageMs } = host.rhythm;
    host.last = { atMs, delayMs, known: intervalMs === undefined ? undefined : { intervalMs, ageMs } };
    heard(hostId, host.last);
  }
}

/** Returns the life sign of a report. The first sample nearly always decides, and the bytes of the others are then not built. */
function signOf(report: Fragment, failed?: FailedTargets): LifeSign {
  const sign = lifeSignOf(firstSampleOf(report), failed);
  const isDecided = sign === "alive" || sign === "unnamed" || slotsOf(report) === undefined;
  return isDecided ? sign : lifeSignOf(report.bytes, failed);
}

/** Returns the life sign of a fresh report, and tracks the host's failed targets. */
function followTargets(host: HeardHost, report: Fragment): LifeSign {
  host.failed?.follow(report.bytes);
  const sign = signOf(report, host.failed);
  if (host.failed === undefined && (sign === "failed" || sign === "end")) {
    host.failed = new FailedTargets();
    host.failed.follow(report.bytes);
  }
  if (host.failed?.isEmpty === true) host.failed = undefined;
  return sign;
}

/**
 * Advances a host's newest timestamp. Older timestamps also count if they increase from one request to the next, which happens
 * when the host's clock was set back, or when only the slower of two senders is left.
 *
 * @returns whether the report is new, rather than a part or a retry of an earlier one
 */
function advance(host: HeardHost, timestampMs: number, atMs: number, monotonicMs: number): boolean {
  if (timestampMs <= host.newestTimestampMs) {
    if (timestampMs <= host.behindTimestampMs) return false;
    if (host.behindTimestampMs === never || monotonicMs - host.behindMs < togetherMs) {
      host.behindTimestampMs = timestampMs;
      host.behindMs = monotonicMs;
      return false;
    }
  }
  // A timestamp from the future must not hide the reports that follow it.
  host.newestTimestampMs = Math.min(timestampMs, atMs);
  host.behindTimestampMs = never;
  return true;
}
