import type { WebhookAlert, WebhookMessage } from "../../notify/webhook-message.ts";

/** How Slack's Web API identifies a message. */
interface MessageId {
  readonly channel: string;
  readonly ts: string;
}

/** Above this number, the groups that were notified longest ago get a new message. */
const groupsMax = 10_000;

/** Remembers the message of each firing group, for `update_message`. */
export class SlackMessages {
  readonly #byGroup = new Map<string, { readonly id: MessageId; readonly alerts: ReadonlySet<string> }>();

  /** Returns the message to update, and forgets it, so that a new one is posted if the update fails. */
  take({ groupKey, alerts }: WebhookMessage): MessageId | undefined {
    const known = this.#byGroup.get(groupKey);
    this.#byGroup.delete(groupKey);
    // An update notifies no one, so it must not be used for a new incident. Another broker may have sent the end of the last one.
    return alerts.some((alert) => known?.alerts.has(occurrenceOf(alert))) ? known?.id : undefined;
  }

  /** Records the response to a delivered message. */
  keep(
    { groupKey, status, alerts }: WebhookMessage,
    { channel, ts }: Readonly<Record<string, unknown>>,
  ): void {
    if (status === "resolved" || typeof channel !== "string" || typeof ts !== "string") return;
    this.#byGroup.set(groupKey, { id: { channel, ts }, alerts: new Set(alerts.map(occurrenceOf)) });
    if (this.#byGroup.size > groupsMax) this.#byGroup.delete(this.#byGroup.keys().next().value!);
  }
}

function occurrenceOf({ fingerprint, startsAt }: WebhookAlert): string {
  return `${fingerprint} ${startsAt}`;
}
