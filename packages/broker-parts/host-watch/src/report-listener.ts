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
import { firstSampleOf, isInternalHost, slotsOf } from "@mon/store/internal";
import type { HeardHost } from "./heard-host.ts";
import { HeardHosts } from "./heard-hosts.ts";
import { beginsWithStaleMarker, FailedTargets, type LifeSign, lifeSignOf } from "./life-sign.ts";
import { hostOriginOf, identitiesOf, inspect, signatureOf } from "./report-inspection.ts";
import { senderLabelsOf } from "./senders/route.ts";
import { SenderLog } from "./senders/sender-log.ts";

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
  /** Maximum number of remembered hosts; see {@link HeardHosts}. */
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
const never = Number.NEGATIVE_INFINITY;

/**
 * Turns the reports that this broker receives into events for the brokers that watch the hosts. It runs on the write path, so
 * it rate-limits sightings and reads the full content of only a few reports.
 */
export class ReportListener {
  readonly senders: SenderLog;
  readonly #deps: ReportListenerDeps;
  readonly #hosts: HeardHosts;

  constructor(deps: ReportListenerDeps) {
    this.#deps = deps;
    const { now, monotonicNow, hostsMax: sendersMax } = deps;
    this.#hosts = new HeardHosts(deps.hostsMax);
    this.senders = new SenderLog({
      now,
      monotonicNow,
      sendersMax,
      routeOf: (id) => this.#routeOf(id),
    });
  }

  /** Records reports that have just arrived. Each takes O(1), apart from a few inspections per host and minute. */
  received(reports: readonly Fragment[], link?: SenderLink): void {
    const atMs = this.#deps.now();
    const monotonicMs = this.#deps.monotonicNow();
    const channel = link && this.senders.channelOf(link, reports);
    let mate: HeardHost | undefined;
    for (const report of reports) {
      const { timestampMs } = report;
      const host = this.#hostOf(report, monotonicMs);
      if (host === undefined) continue;
      if (channel !== undefined) {
        this.senders.note(channel, host, mate, timestampMs, atMs, monotonicMs);
        if (host.isWitness) mate = host;
      }
      const isFresh = atMs - timestampMs <= freshMs;
      const head = firstSampleOf(report);
      if (monotonicMs - host.heardMs < togetherMs && !beginsWithStaleMarker(head)) {
        if (timestampMs > host.newestTimestampMs) host.newestTimestampMs = Math.min(timestampMs, atMs);
        host.aliveMs = host.dueMs;
        if (isFresh) this.#inspect(host, report, head, monotonicMs);
      } else if (isFresh || timestampMs > host.newestTimestampMs)
        this.#read(host, report, head, atMs, monotonicMs);
      else if (monotonicMs - (host.rare?.oldMs ?? never) >= togetherMs)
        this.#readOld(host, report, head, atMs, monotonicMs);
    }
  }

  /** Records imported reports. Their hosts are listed but not watched, however recent the samples are. */
  receivedHistory(reports: readonly Fragment[]): void {
    const monotonicMs = this.#deps.monotonicNow();
    for (const report of reports) {
      const host = this.#hostOf(report, monotonicMs);
      if (host === undefined || isNoted(host, monotonicMs)) continue;
      const sign = signOf(report, firstSampleOf(report));
      if (sign !== "alive" && sign !== "derived" && sign !== "unnamed") continue;
      host.ensureRare().notedMs = monotonicMs;
      if (sign !== "unnamed") this.#seeHistory(host, report);
    }
  }

  /** Records that a host id belongs to a process or a pod. Call this before its reports are submitted. */
  sawInstance(hostId: string): void {
    (this.#hosts.get(hostId) ?? this.#hosts.add(hostId, this.#deps.monotonicNow())).isInstance = true;
  }

  /** Emits the last report of each host again, because the hosts may have new owners. O(hosts). */
  repeat(): void {
    const monotonicMs = this.#deps.monotonicNow();
    const offsetMs = this.#deps.now() - monotonicMs;
    for (const { hostId, rhythm } of this.#hosts.all())
      if (rhythm !== undefined && rhythm.lastMs > monotonicMs - repeatedMs)
        this.#deps.heard(hostId, {
          atMs: Math.round(rhythm.lastMs + offsetMs),
          delayMs: rhythm.lastDelayMs,
          known: rhythm.known,
        });
  }

  #hostOf({ hostId }: Fragment, monotonicMs: number): HeardHost | undefined {
    return (
      this.#hosts.get(hostId) ?? (isInternalHost(hostId) ? undefined : this.#hosts.add(hostId, monotonicMs))
    );
  }

  #routeOf(hostId: string): HeardHost | undefined {
    const host = this.#hosts.get(hostId);
    return host?.channel === undefined ? undefined : host;
  }

  /** @param head - bytes that begin with the report's first sample */
  #read(host: HeardHost, report: Fragment, head: Uint8Array, atMs: number, monotonicMs: number): void {
    const { hostId } = host;
    const { timestampMs } = report;
    const delayMs = atMs - timestampMs;
    const isFresh = delayMs <= freshMs;
    const sign = isFresh ? followTargets(host, report, head) : signOf(report, head);
    if (host.channel !== undefined) {
      host.isWitness ||= !host.hasLocalName && (sign === "alive" || sign === "failed");
      if (sign === "alive") host.aliveMs = host.dueMs;
    }
    if (sign === "end") this.#deps.heard(hostId, { atMs, delayMs, isLast: true });
    else if (sign === "alive" && isFresh) {
      this.#inspect(host, report, head, monotonicMs);
      if (
        monotonicMs - host.seenMs >= sightingEveryMs ||
        (!host.isForwarded && this.#senderOf(host) !== undefined)
      )
        this.#see(host, "sender", monotonicMs);
    } else if (sign !== "failed" && sign !== "none" && !isNoted(host, monotonicMs)) {
      host.ensureRare().notedMs = monotonicMs;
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
  #readOld(host: HeardHost, report: Fragment, head: Uint8Array, atMs: number, monotonicMs: number): void {
    const { hostId, timestampMs } = report;
    if (timestampMs === host.rare?.oldTimestampMs || timestampMs === host.newestTimestampMs) return;
    if (signOf(report, head) !== "alive") return;
    const rare = host.ensureRare();
    rare.oldMs = monotonicMs;
    rare.oldTimestampMs = timestampMs;
    this.#deps.heard(hostId, { atMs, delayMs: atMs - timestampMs });
    if (isNoted(host, monotonicMs)) return;
    host.ensureRare().notedMs = monotonicMs;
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
    this.#deps.seen(host.hostId, { kind: host.kind, origin: host.origin, sender });
  }

  #senderOf(host: HeardHost): string | undefined {
    return host.channel && this.senders.senderOf(host);
  }

  /** Reads all series of a fresh report, unless one like it was read recently. */
  #inspect(host: HeardHost, report: Fragment, head: Uint8Array, monotonicMs: number): void {
    this.#inspectSeries(host, report, head, monotonicMs);
    if (host.hasLocalName) this.#identify(host, report, monotonicMs);
  }

  #inspectSeries(host: HeardHost, report: Fragment, head: Uint8Array, monotonicMs: number): void {
    if (!takeInspection(host, report, head, monotonicMs)) return;
    const { bytes } = report;
    const found = inspect(bytes);
    if (found !== undefined && host.channel !== undefined) host.labels = senderLabelsOf(found.labels);
    if (found?.hasUp === true) host.isScraped = true;
    const { kind, origin } = host;
    if (origin !== "own") host.origin = hostOriginOf(bytes) ?? origin;
    if (strongerKind(kind, found?.kind ?? kind) !== kind || host.origin !== origin)
      this.#see(host, found?.kind ?? "sender", monotonicMs);
    if (found !== undefined) this.#deps.sawLabels(host.hostId, found.labels);
  }

  #identify(host: HeardHost, report: Fragment, monotonicMs: number): void {
    const rare = host.ensureRare();
    if (monotonicMs - rare.identifiedMs >= identification.periodMs) {
      rare.identifiedMs = monotonicMs;
      rare.identifiedReports = 0;
    }
    if (rare.identifiedReports >= identification.reportsMax) return;
    rare.identifiedReports++;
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
    heard(hostId, { atMs, delayMs, known: host.rhythm.known });
  }
}

/** Whether a host was recently seen with old, derived or unnamed samples. */
function isNoted({ rare }: HeardHost, monotonicMs: number): boolean {
  return rare !== undefined && monotonicMs - rare.notedMs < sightingEveryMs;
}

/** Returns whether a report is due for an inspection, and then notes its signature. */
function takeInspection(
  host: HeardHost,
  { layout }: Fragment,
  head: Uint8Array,
  monotonicMs: number,
): boolean {
  const isNewPeriod = monotonicMs - host.inspectedMs >= inspection.periodMs;
  const further = host.rare?.signatures;
  if (
    !isNewPeriod &&
    (layout?.serial === host.layoutSerial || 1 + (further?.length ?? 0) >= inspection.reportsMax)
  )
    return false;
  host.layoutSerial = layout?.serial ?? 0;
  const signature = signatureOf(head);
  if (isNewPeriod) {
    host.inspectedMs = monotonicMs;
    host.signature = signature;
    if (host.rare !== undefined) host.rare.signatures = [];
    return true;
  }
  if (signature === host.signature || further?.includes(signature) === true) return false;
  // `push` would reserve 17 elements.
  host.ensureRare().signatures = (further ?? []).concat(signature);
  return true;
}

/** Returns the life sign of a report. The first sample nearly always decides, and the bytes of the others are then not built. */
function signOf(report: Fragment, head: Uint8Array, failed?: FailedTargets): LifeSign {
  const sign = lifeSignOf(head, failed);
  const isDecided = sign === "alive" || sign === "unnamed" || slotsOf(report) === undefined;
  return isDecided ? sign : lifeSignOf(report.bytes, failed);
}

/** Returns the life sign of a fresh report, and tracks the host's failed targets. */
function followTargets(host: HeardHost, report: Fragment, head: Uint8Array): LifeSign {
  const known = host.rare?.failed;
  known?.follow(report.bytes);
  const sign = signOf(report, head, known);
  if (known === undefined && sign !== "failed" && sign !== "end") return sign;
  const failed = known ?? new FailedTargets();
  if (known === undefined) failed.follow(report.bytes);
  host.ensureRare().failed = failed.isEmpty ? undefined : failed;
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
    const rare = host.ensureRare();
    if (timestampMs <= rare.behindTimestampMs) return false;
    if (rare.behindTimestampMs === never || monotonicMs - rare.behindMs < togetherMs) {
      rare.behindTimestampMs = timestampMs;
      rare.behindMs = monotonicMs;
      return false;
    }
  }
  // A timestamp from the future must not hide the reports that follow it.
  host.newestTimestampMs = Math.min(timestampMs, atMs);
  if (host.rare !== undefined) host.rare.behindTimestampMs = never;
  return true;
}
