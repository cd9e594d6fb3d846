import { hash } from "node:crypto";
import type { DueMessage } from "./dispatcher.ts";

/** Another broker that responds, and that sends notifications. */
export interface Sender {
  readonly nodeId: string;
  /** The names of its integrations. */
  readonly integrations: ReadonlySet<string>;
  /** The ids of the messages that it is sending, or that wait there for a receiver that works. */
  readonly queued: ReadonlySet<string>;
}

/** How long each broker has to deliver a message before the next one tries. Alertmanager's `--cluster.peer-timeout` is the same. */
const turnMs = 15_000;

/**
 * Returns how long a broker leaves a due message to others. Rendezvous hashing orders the brokers for each group. The first sends at
 * once, and each further one sends if the notification log still lacks the message at its turn. So no broker relies on another one
 * having the same alerts, the same routes, or a connection to the receiver.
 */
export function standbyMsOf(
  nodeId: string,
  others: readonly Sender[],
  { id, groupKey, integration }: DueMessage,
): number {
  const scoreOf = (broker: string): string => hash("sha256", `${broker} ${groupKey}`);
  const own = scoreOf(nodeId);
  const ahead = others.filter((other) => other.integrations.has(integration) && scoreOf(other.nodeId) > own);
  return ahead.some(({ queued }) => queued.has(id)) ? Number.POSITIVE_INFINITY : ahead.length * turnMs;
}
