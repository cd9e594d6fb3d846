import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { create } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import type {
  LogEntry,
  NotificationLog,
  OutgoingAlert,
  PostedAlert,
  PostedTable,
  Sender,
} from "@mon/alerts/internal";
import {
  type AlertCursor,
  type AlertSenderStatus,
  type SyncAlertsResponse,
  SyncAlertsResponseSchema,
} from "@mon/proto/internal";
import { callPeers } from "@mon/rpc";
import { Recurring } from "@mon/runtime";
import { type AlertCluster, type AlertPeer, alertPeers } from "../alert-cluster.ts";
import type { EvaluationCoordinator } from "../evaluation/coordinator.ts";
import { postedAlertMessage, postedAlertsFrom } from "../posted/posted-messages.ts";
import { entriesFrom, entryMessage, sharedAlertMessage, sharedAlertsFrom } from "./sync-messages.ts";

/** The dependencies of an {@link AlertExchange}. */
export interface AlertExchangeDeps {
  readonly nodeId: string;
  readonly cluster: Pick<AlertCluster, "alertPeerOf" | "hasDeparted" | "state"> | undefined;
  readonly coordinator: Pick<EvaluationCoordinator, "asking" | "status">;
  readonly log: NotificationLog;
  readonly posted: PostedTable;
  readonly status: () => Pick<AlertSenderStatus, "configDigest" | "integrations" | "queued">;
  /** Called when the alerts of another broker have changed. */
  readonly changed: () => void;
  readonly now: () => number;
}

/** What another broker has reported in its last response. */
export interface PeerState extends Sender {
  /** When the response was requested. */
  readonly askedAtMs: number;
  readonly cursor: AlertCursor;
  readonly alerts: readonly OutgoingAlert[];
  readonly configDigest: string;
}

const pullEveryMs = 1_000;
const timeoutMs = 5_000;
const itemsPerMessage = 200;

/**
 * Exchanges alerts and the notification log with the other brokers, outside Raft. Each broker pulls from each other one. A broker that
 * does not respond, or whose version lacks the call, is left out: it notifies about its own alerts, and this one does not rely on it.
 */
export class AlertExchange {
  readonly #deps: AlertExchangeDeps;
  readonly #processId = randomUUID();
  readonly #pulling: Recurring;
  readonly #peers = new Map<string, PeerState>();
  /** The calls in progress, by node id. A slow broker does not delay the calls to the others. */
  readonly #calls = new Map<string, Promise<void>>();
  #own: readonly OutgoingAlert[] = [];
  #ownRevision = 0n;
  #isSettled: boolean;

  constructor(deps: AlertExchangeDeps) {
    this.#deps = deps;
    this.#isSettled = deps.cluster === undefined;
    this.#pulling = new Recurring((signal) => this.#pullAll(signal), pullEveryMs);
  }

  /** The other brokers that responded to the last call. */
  get peers(): readonly PeerState[] {
    return [...this.#peers.values()];
  }

  /** Whether each other broker has been asked once. Before that, this one would repeat their notifications. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  start(): void {
    if (this.#deps.cluster !== undefined) this.#pulling.wake();
  }

  async stop(): Promise<void> {
    await this.#pulling.stop();
    await this.idle();
  }

  /** Resolves when the calls in progress have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#calls.values());
  }

  /** Sets the alerts that this broker evaluates. */
  publish(alerts: readonly OutgoingAlert[]): void {
    if (this.#deps.cluster === undefined) return;
    const shared = alerts.filter(({ state }) => state !== "pending");
    if (shared.length !== this.#own.length || !shared.every((alert, i) => isSame(alert, this.#own[i]!)))
      this.#ownRevision++;
    this.#own = shared;
  }

  /** Answers `AlertPeerService.SyncAlerts`. */
  *changesSince(known: AlertCursor | undefined): Generator<SyncAlertsResponse> {
    const { log, posted } = this.#deps;
    const cursor = {
      processId: this.#processId,
      alertsRevision: this.#ownRevision,
      logRevision: BigInt(log.revision),
      postedRevision: BigInt(posted.revision),
    };
    const status = this.#deps.status();
    const alerts = hasSameAlerts(known, cursor) ? [] : this.#own;
    const since = known?.processId === this.#processId ? known : undefined;
    const entries = log.since(Number(since?.logRevision ?? 0));
    const posts = posted.since(Number(since?.postedRevision ?? 0));
    for (let i = 0; i < Math.max(alerts.length, entries.length, posts.length); i += itemsPerMessage) {
      yield create(SyncAlertsResponseSchema, {
        alerts: alerts.slice(i, i + itemsPerMessage).map(sharedAlertMessage),
        entries: entries.slice(i, i + itemsPerMessage).map(entryMessage),
        postedAlerts: posts.slice(i, i + itemsPerMessage).map(postedAlertMessage),
      });
    }
    yield create(SyncAlertsResponseSchema, { cursor, status, evaluator: this.#deps.coordinator.status });
  }

  async #pullAll(signal: AbortSignal): Promise<void> {
    const { nodeId, cluster, changed } = this.#deps;
    if (cluster!.hasDeparted) return;
    const { members } = cluster!.state;
    for (const id of this.#peers.keys()) if (!members.has(id)) this.#peers.delete(id);
    for (const id of members.keys()) {
      if (id === nodeId || this.#calls.has(id)) continue;
      this.#calls.set(
        id,
        this.#pull(id, signal).finally(() => this.#calls.delete(id)),
      );
    }
    if (this.#isSettled) return;
    await Promise.all(this.#calls.values());
    this.#isSettled = true;
    changed();
  }

  async #pull(id: string, signal: AbortSignal): Promise<void> {
    const before = this.#peers.get(id);
    const peers = alertPeers(this.#deps.cluster, this.#deps.nodeId);
    // Failures are ignored, because the failure detector reports brokers that do not respond.
    const { responses } = await callPeers(peers, { ids: [id], timeoutMs, signal }, (peer, { options }) =>
      this.#fetch(id, peer, options),
    );
    const [after] = responses;
    if (after === undefined) this.#peers.delete(id);
    else this.#peers.set(id, after);
    if (after?.alerts !== before?.alerts) this.#deps.changed();
  }

  /** Returns undefined if the broker has not loaded its alerting yet. */
  async #fetch(id: string, peer: AlertPeer, options: CallOptions): Promise<PeerState | undefined> {
    const { nodeId, log, posted, now } = this.#deps;
    const askedAtMs = now();
    const before = this.#peers.get(id);
    const request = { nodeId, ...(before && { cursor: before.cursor }) };
    const alerts: OutgoingAlert[] = [];
    const entries: LogEntry[] = [];
    const posts: PostedAlert[] = [];
    const responded = this.#deps.coordinator.asking(id);
    let last: SyncAlertsResponse | undefined;
    for await (const part of peer.syncAlerts(request, options)) {
      alerts.push(...sharedAlertsFrom(part.alerts));
      entries.push(...entriesFrom(part.entries));
      posts.push(...postedAlertsFrom(part.postedAlerts));
      last = part;
    }
    responded(last);
    const { cursor, status } = last ?? {};
    if (cursor === undefined || status === undefined) return undefined;
    log.merge(entries, now());
    posted.merge(posts, now());
    return {
      nodeId: id,
      askedAtMs,
      cursor,
      alerts: before !== undefined && hasSameAlerts(before.cursor, cursor) ? before.alerts : alerts,
      integrations: new Set(status.integrations),
      queued: new Set(status.queued),
      configDigest: status.configDigest,
    };
  }
}

function hasSameAlerts(
  a: AlertCursor | undefined,
  b: Pick<AlertCursor, "alertsRevision" | "processId">,
): boolean {
  return a?.processId === b.processId && a.alertsRevision === b.alertsRevision;
}

/** Compares what notifications depend on. The value changes with most evaluations, and no notification has it. */
function isSame(a: OutgoingAlert, b: OutgoingAlert): boolean {
  return (
    a.labels.key === b.labels.key &&
    a.state === b.state &&
    a.activeAtMs === b.activeAtMs &&
    a.isUnready === b.isUnready &&
    a.unconfirmed === b.unconfirmed &&
    isDeepStrictEqual(a.annotations, b.annotations)
  );
}
