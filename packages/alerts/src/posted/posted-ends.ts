import type { OutgoingAlert } from "../notify/channel.ts";
import type { PostedAlert } from "./posted-alert.ts";

/** How long a broker that reaches too few others waits for them before it notifies that an alert has expired. */
const isolatedMsMax = 600_000;
/** How long senders have to renew their alerts after a restart. Prometheus does so at the first evaluation after each minute. */
const renewalMsMax = 120_000;

/**
 * Decides when receivers may be told that a posted alert has ended. An alert expires because no renewal came, but a broker that was
 * stopped, paused or cut off may only have missed the renewal.
 */
export class PostedEnds {
  readonly #startedAtMs: number;
  /** The posts that reached this broker although it was cut off. Their renewals would reach it too. */
  readonly #isolated = new WeakSet<PostedAlert>();
  /** This broker is taken to know all posts up to this time. */
  #knownUntilMs = Number.NEGATIVE_INFINITY;

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  /** Records how many of the other brokers have received these alerts from this one. */
  shared(alerts: readonly PostedAlert[], reach: Reach): void {
    if (isCutOff(reach)) for (const alert of alerts) this.#isolated.add(alert);
  }

  /**
   * @param askedAtMs - for each other broker that responds, when its last complete response was requested
   * @param others - the number of all other brokers
   */
  synced(askedAtMs: readonly number[], others: number, nowMs: number): void {
    this.#knownUntilMs = isCutOff({ reached: askedAtMs.length, others })
      ? Math.max(this.#knownUntilMs, nowMs - isolatedMsMax)
      : Math.min(nowMs, ...askedAtMs);
  }

  /** Returns an alert's state at a time. It is unready while its end is uncertain. */
  stateOf(alert: PostedAlert, nowMs: number): OutgoingAlert {
    const { labels, annotations, activeAtMs, startsAtMs, endsAtMs, updatedAtMs } = alert;
    const isResolved = endsAtMs <= updatedAtMs;
    const hasEnded = isResolved || endsAtMs <= nowMs;
    const firedAtMs = startsAtMs <= updatedAtMs ? startsAtMs : activeAtMs;
    return {
      labels,
      annotations,
      activeAtMs,
      posted: alert,
      state: hasEnded ? "resolved" : "firing",
      isUnready: hasEnded && !isResolved && this.#mayBeRenewed(alert, nowMs),
      firedAtMs,
      resolvedAtMs: hasEnded ? Math.max(endsAtMs, activeAtMs) : undefined,
      value: Number.NaN,
      keepFiringSinceMs: undefined,
      notifiedAtMs: undefined,
    };
  }

  #mayBeRenewed(alert: PostedAlert, nowMs: number): boolean {
    const awaitsSender =
      alert.isRenewed && alert.updatedAtMs < this.#startedAtMs && nowMs < this.#startedAtMs + renewalMsMax;
    return awaitsSender || (alert.endsAtMs > this.#knownUntilMs && !this.#isolated.has(alert));
  }
}

interface Reach {
  readonly reached: number;
  readonly others: number;
}

/** Returns whether this broker and those that it reaches are fewer than half of the cluster. */
function isCutOff({ reached, others }: Reach): boolean {
  return 2 * (reached + 1) < others + 1;
}
