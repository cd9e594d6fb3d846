import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, vi } from "vitest";
import { waiting } from "../../../../tools/harness/waiting.ts";

/** An alert in the body of a webhook request. */
export interface ReceivedAlert {
  readonly status: "firing" | "resolved";
  readonly fingerprint: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** A webhook receiver. It keeps the latest notified state of each alert. */
export class AlertInbox implements AsyncDisposable {
  /** The modules to preload into a broker, so that its starter rules take seconds instead of minutes. */
  readonly preload: readonly string[] = [import.meta.resolve("./fast-rules.ts")];
  /** The alerts of each message, the oldest message first. */
  readonly messages: ReceivedAlert[][] = [];
  readonly #alerts = new Map<string, ReceivedAlert>();
  readonly #server = createServer(async (request, response) => {
    // A broker may be killed in the middle of a request.
    const body = (await json(request).catch(() => ({ alerts: [] }))) as { alerts: ReceivedAlert[] };
    for (const alert of body.alerts) this.#alerts.set(alert.fingerprint, alert);
    if (body.alerts.length > 0) this.messages.push(body.alerts);
    response.end();
  });

  static async start(): Promise<AlertInbox> {
    const inbox = new AlertInbox();
    await once(inbox.#server.listen(0, "127.0.0.1"), "listening");
    return inbox;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** The arguments with which a broker evaluates its rules every second, and notifies this inbox without delay. */
  get args(): string[] {
    const settings = ["everyMs=1s", "groupWaitMs=0", "groupIntervalMs=0", `webhook.url=${this.url}`];
    return settings.flatMap((setting) => ["--set", `alerts.${setting}`]);
  }

  /** The names of the alerts that are firing, sorted. */
  get firing(): string[] {
    return [...new Set(this.#firing.map(({ labels }) => labels.alertname!))].sort();
  }

  /** Waits until an alert with this name is firing, and returns it. */
  async fires(name: string): Promise<ReceivedAlert> {
    return await vi.waitFor(() => {
      expect(this.firing).toContain(name);
      return this.#firing.find(({ labels }) => labels.alertname === name)!;
    }, waiting);
  }

  /** Waits until all alerts with this name are resolved. At least one must have been received. */
  async ends(name: string): Promise<void> {
    await vi.waitFor(() => {
      const alerts = [...this.#alerts.values()].filter(({ labels }) => labels.alertname === name);
      expect([...new Set(alerts.map(({ status }) => status))], name).toEqual(["resolved"]);
    }, waiting);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
  }

  get #firing(): ReceivedAlert[] {
    return [...this.#alerts.values()].filter(({ status }) => status === "firing");
  }
}
