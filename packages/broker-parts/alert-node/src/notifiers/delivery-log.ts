import { getHeapStatistics } from "node:v8";
import type { Delivery } from "./receiver.ts";

const deliveriesMax = 1_000;
/** Messages can have thousands of alerts each. At about 256 bytes an alert, the log takes at most 1/64 of the heap limit. */
const heapBytesPerAlert = 64 * 256;
/** Failed messages are retried at least every five minutes. A group without an attempt for this long is no longer due. */
const retriedWithinMs = 600_000;
/** How long the status mentions failures after a receiver has recovered. */
const recentMs = 3_600_000;

/** Labels that an alert must all have in order to match. */
export type LabelFilter = Readonly<Record<string, string>>;

/** A problem with a receiver, for the broker's status. */
export interface DeliveryProblem {
  readonly summary: string;
  /** The response or the error of the last failure; empty unless the problem is ongoing. */
  readonly answer: string;
  /** Whether deliveries are currently failing. If false, they are only delayed, or failed recently and have recovered. */
  readonly ongoing: boolean;
}

/** The latest deliveries of one broker, and the failures that have not been followed by a successful retry. */
export class DeliveryLog {
  readonly #alertsMax: number;
  /** The deliveries, newest first. */
  #deliveries: readonly Delivery[] = [];
  /** Unresolved failures by receiver and group key, newest last. */
  readonly #failures = new Map<string, Map<string, Delivery>>();

  /** @param alertsMax - the oldest deliveries are dropped while all together have more alerts than this */
  constructor(alertsMax: number = getHeapStatistics().heap_size_limit / heapBytesPerAlert) {
    this.#alertsMax = alertsMax;
  }

  /** @param deliveries - the oldest first */
  add(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) this.#track(delivery);
    const all = [...deliveries.toReversed(), ...this.#deliveries].slice(0, deliveriesMax);
    let alerts = 0;
    this.#deliveries = all.filter((delivery, index) => {
      alerts += delivery.alerts.length;
      return index === 0 || alerts <= this.#alertsMax;
    });
  }

  /** Returns the deliveries that had an alert with all of these labels, the newest first. */
  list(filter: LabelFilter): readonly Delivery[] {
    const matches = hasLabels(filter);
    return this.#deliveries.filter(({ alerts }) => alerts.some(matches));
  }

  /** Forgets the failures of a receiver that is no longer configured. Its deliveries stay listed. */
  removeReceiver(receiver: string): void {
    this.#failures.delete(receiver);
  }

  /**
   * Forgets failed messages that this broker will not retry, because it no longer has their firing alerts, or because another
   * broker has delivered them.
   *
   * @param alerts - all alerts that this broker sends to the receiver
   */
  retainFailuresOf(
    receiver: string,
    alerts: Delivery["alerts"],
    isSuperseded: (failure: Delivery) => boolean = () => false,
  ): void {
    let keys: ReadonlySet<string> | undefined;
    const isOwed = ({ labels, state }: Delivery["alerts"][number]): boolean => {
      keys ??= new Set(alerts.map((alert) => alert.labels.key));
      return state === "resolved" || keys.has(labels.key);
    };
    const failures = this.#failures.get(receiver);
    for (const [key, failure] of failures ?? []) {
      if (failure.partial || failure.test) continue;
      if (!failure.alerts.some(isOwed) || isSuperseded(failure)) failures?.delete(key);
    }
  }

  /** @returns undefined when all messages of the last hour have reached the receiver */
  problemOf(receiver: string, nowMs: number): DeliveryProblem | undefined {
    const last = [...(this.#failures.get(receiver)?.values() ?? [])].at(-1);
    if (last !== undefined) {
      const outcome = last.partial ? "reached only some recipients" : "failed";
      return { summary: `a notification to ${receiver} ${outcome}`, answer: last.answer, ongoing: true };
    }
    const { length } = this.#deliveries.filter(
      (delivery) =>
        delivery.receiver === receiver && !isComplete(delivery) && nowMs - delivery.atMs < recentMs,
    );
    if (length === 0) return undefined;
    const attempts = length === 1 ? "1 attempt" : `${length} attempts`;
    return {
      summary: `${attempts} to notify ${receiver} failed in the last hour`,
      answer: "",
      ongoing: false,
    };
  }

  #track(delivery: Delivery): void {
    const failures = this.#failures.get(delivery.receiver) ?? new Map<string, Delivery>();
    this.#failures.set(delivery.receiver, failures);
    failures.delete(delivery.groupKey);
    for (const [key, { atMs, partial, test }] of failures) {
      // A success says nothing about another group's message, which may be refused for its content and is still being retried.
      const isDisproved = isComplete(delivery) && (partial || test);
      if (isDisproved || delivery.atMs - atMs > retriedWithinMs) failures.delete(key);
    }
    if (!isComplete(delivery)) failures.set(delivery.groupKey, delivery);
  }
}

/** Returns a predicate for a {@link LabelFilter}. With `isExact`, an alert must also have no other labels. */
export function hasLabels(
  filter: LabelFilter,
  isExact = false,
): (alert: Delivery["alerts"][number]) => boolean {
  const wanted = Object.entries(filter);
  return ({ labels }) =>
    wanted.every(([name, value]) => labels.get(name) === value) &&
    (!isExact || [...labels].length === wanted.length);
}

/** Whether all recipients got a message. */
export function isComplete({ delivered, partial }: Pick<Delivery, "delivered" | "partial">): boolean {
  return delivered && !partial;
}
