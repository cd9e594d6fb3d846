import {
  type AlertPost,
  type OutgoingAlert,
  type PostedAlert,
  PostedEnds,
  PostedTable,
  postedLimits,
  type Relabel,
  withPostedAlerts,
} from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import type { SharedPostedAlert } from "@mon/proto/internal";
import { callPeers, otherMembers } from "@mon/rpc";
import { type AlertCluster, alertPeers } from "../alert-cluster.ts";
import type { DeliveryProblem } from "../notifiers/delivery-log.ts";
import { postedAlertMessage, postedAlertsFrom } from "./posted-messages.ts";

/** The dependencies of {@link PostedAlerts}. */
export interface PostedAlertsDeps {
  readonly nodeId: string;
  readonly cluster: Pick<AlertCluster, "alertPeerOf" | "state"> | undefined;
  readonly clock: Pick<Clock, "now">;
}

export const tableFull: string = `the limit of ${postedLimits.alerts} posted alerts or ${postedLimits.bytes / 2 ** 20} MiB is reached: find the sender that posts too many with monctl alert ls`;

/** How long a post waits for the other brokers. One that is slower pulls the alerts later. */
const shareMsMax = 2_000;
const alertsPerMessage = 200;
/** How long the status reports that alerts were refused. */
const refusalShownMs = 300_000;
/** After a restart, a standalone broker has this long to notify about the alerts that ended while it was down. */
const unprunedMs = 600_000;

/** A broker's copy of the alerts that other programs have posted to the cluster. */
export class PostedAlerts {
  readonly table: PostedTable = new PostedTable();
  readonly #deps: PostedAlertsDeps;
  readonly #startedAtMs: number;
  readonly #ends: PostedEnds;
  #refusedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: PostedAlertsDeps) {
    this.#deps = deps;
    this.#startedAtMs = deps.clock.now();
    this.#ends = new PostedEnds(this.#startedAtMs);
  }

  get problems(): DeliveryProblem[] {
    const isRecent = this.#deps.clock.now() - this.#refusedAtMs < refusalShownMs;
    return isRecent ? [{ summary: "posted alerts are refused", answer: tableFull, ongoing: true }] : [];
  }

  /**
   * Applies posts, and resolves when the other brokers have them, because a script may post only once.
   *
   * @returns the number of posts that fit within the limits
   */
  async post(posts: readonly AlertPost[]): Promise<number> {
    const { clock } = this.#deps;
    const alerts = this.table.post(posts, clock.now());
    if (alerts.length < posts.length) this.#refusedAtMs = clock.now();
    if (alerts.length > 0) await this.#share(alerts);
    return alerts.length;
  }

  /** Adds the alerts that were posted to another broker. */
  receive(messages: readonly SharedPostedAlert[]): void {
    this.table.merge(postedAlertsFrom(messages), this.#deps.clock.now());
  }

  /** Returns the alerts of all rules together with the posted ones. @param peers - the other brokers that respond */
  beside(
    ofRules: readonly OutgoingAlert[],
    relabel: Relabel,
    peers: readonly { readonly askedAtMs: number }[],
    nowMs: number,
  ): readonly OutgoingAlert[] {
    const { nodeId, cluster } = this.#deps;
    if (cluster !== undefined || nowMs - this.#startedAtMs > unprunedMs) this.table.prune(nowMs);
    this.#ends.synced(
      peers.map(({ askedAtMs }) => askedAtMs),
      otherMembers(cluster, nodeId).length,
      nowMs,
    );
    const posted = this.table.since(0).map((alert) => this.#ends.stateOf(alert, nowMs));
    const { alerts, obsolete } = withPostedAlerts(ofRules, posted, relabel);
    for (const { labels } of obsolete) this.table.delete(labels.key);
    return alerts;
  }

  async #share(alerts: readonly PostedAlert[]): Promise<void> {
    const { nodeId, cluster } = this.#deps;
    if (cluster === undefined) return;
    const messages = alerts.map(postedAlertMessage);
    const { responses, failures } = await callPeers(
      alertPeers(cluster, nodeId),
      { timeoutMs: shareMsMax, signal: AbortSignal.timeout(shareMsMax) },
      async (peer, { options }) => {
        for (let i = 0; i < messages.length; i += alertsPerMessage)
          await peer.sharePostedAlerts({ nodeId, alerts: messages.slice(i, i + alertsPerMessage) }, options);
      },
    );
    this.#ends.shared(alerts, { reached: responses.length, others: responses.length + failures.length });
  }
}
