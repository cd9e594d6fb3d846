import { create } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import type { LogEntry } from "@mon/alerts/internal";
import {
  type AcknowledgementChange,
  type AlertsChange,
  AlertsFsm,
  encodeAlertsCommand,
  queryVector,
} from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import { SyncAlertsRequestSchema } from "@mon/proto/internal";
import type { SharedLog } from "@mon/shared-state";
import { pino } from "pino";
import { Registry } from "prom-client";
import { vi } from "vitest";
import type { AlertCluster } from "../../src/alert-cluster.ts";
import { AlertNode, type AlertNodeDeps } from "../../src/alert-node.ts";
import { Notifier } from "../../src/routing/notifier.ts";
import { quietBroker } from "../support/quiet-broker.ts";
import { configOf, storeReports } from "../support/test-node.ts";
import { SampleStore } from "./sample-store.ts";
import { intervalMs, repeatMs, type Setup } from "./scenario.ts";

/** What the receiver was told about one alert. */
export interface Message {
  readonly atMs: number;
  readonly alert: string;
  readonly isFiring: boolean;
  readonly sender: string;
}

interface BrokerProcess {
  readonly node: AlertNode;
  readonly syncAlerts: (request: unknown, context: unknown) => unknown;
}

/** The clock of Vitest's fake timers. */
const clock: Clock = {
  now: () => Date.now(),
  setTimeout(callback, delayMs) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};
/** How long heartbeats take to reveal a failure. */
const detectionMs = 1_500;
const settings = {
  starterRules: false,
  everyMs: intervalMs,
  groupBy: ["alertname", "instance"],
  groupWaitMs: "2s",
  repeatIntervalMs: repeatMs,
};

/** Real {@link AlertNode}s with a simulated network, store and Raft log. Their receiver is their log. */
export class SimulatedCluster {
  readonly setup: Setup;
  readonly store: SampleStore = new SampleStore();
  readonly messages: Message[] = [];
  /** The broker that reaches no other. It still reaches the receiver and a shared store. */
  cutOff: string | undefined;
  isStoreDown = false;
  /** Returns the notification log that each broker starts with. The timing of real files would make runs differ. */
  readonly #savedLogs = new Map<string, () => readonly LogEntry[]>();
  readonly #machine = new AlertsFsm(() => {});
  readonly #running = new Map<string, BrokerProcess>();
  /** For each broker, when samples could last be stored through it, and its recent downtime with the time at which that ended. */
  readonly #availability = new Map<string, { storedAtMs: number; downtimeMs: number; endedAtMs: number }>();
  readonly #groupIntervalMs: number;
  #writes = 0;

  constructor(setup: Setup, groupIntervalMs: number) {
    this.setup = setup;
    this.#groupIntervalMs = groupIntervalMs;
  }

  /** Returns the brokers that would store a sample that is sent to this one. There are none if it is refused. */
  holdersVia(nodeId: string): readonly string[] {
    const { brokers, storage } = this.setup;
    if (!this.#running.has(nodeId) || this.isStoreDown) return [];
    if (storage === "shared") return brokers;
    const reached = this.#reachedBy(nodeId);
    if (reached.length < brokers.length - 1) return [];
    return reached.length > 2 ? reached.toSpliced(this.#writes++ % 3, 1) : reached;
  }

  /** Whether a broker's queries return all samples. */
  hasAllData(nodeId: string): boolean {
    return this.setup.storage === "shared" || this.#reachedBy(nodeId).length >= 2;
  }

  agree(change: AlertsChange | AcknowledgementChange): void {
    const [outcome] = this.#machine.apply([{ data: encodeAlertsCommand({ atMs: Date.now(), change }) }]);
    if (outcome?.ok === false) throw new Error(outcome.reason);
  }

  /** Copies a broker's notification log. The returned function puts the copy in its place. */
  copyLog(nodeId: string): () => void {
    const entries = this.#savedLogs.get(nodeId)?.() ?? [];
    return () => void this.#savedLogs.set(nodeId, () => entries);
  }

  async start(nodeId: string): Promise<void> {
    const isAlive = (): boolean => this.#running.get(nodeId)?.node === node;
    const node: AlertNode = new AlertNode({
      ...quietBroker,
      ...this.#storageOf(nodeId, isAlive),
      config: { ...configOf({ ...settings, groupIntervalMs: this.#groupIntervalMs }), nodeId },
      cluster: this.#clusterOf(nodeId),
      log: this.#log(),
      queryLimits: configOf(settings).query,
      // By default queries yield according to the real time that they have used.
      evaluate: async ({ source, missing }, query, atMs) => ({
        ...(await queryVector(source, query, atMs)),
        missing: missing(),
      }),
      isRestart: true,
      metrics: new Registry(),
      clock,
      draining: new AbortController().signal,
      logger: pino({}, { write: (line) => isAlive() && this.#receive(nodeId, JSON.parse(line).alerts) }),
      hostStates: () => [],
      senders: () => [],
    });
    const service = (_: unknown, { syncAlerts }: BrokerProcess) =>
      this.#running.set(nodeId, { node, syncAlerts });
    node.peerRoutes({ service } as unknown as ConnectRouter, { assertMember: () => {} });
    using opened = vi.spyOn(Notifier.prototype, "open");
    await node.start();
    // This loads the modules and the rules while the clock stands still.
    await node.service.listRuleGroups({} as never, {} as never);
    const log = (opened.mock.contexts[0] as Notifier).receivers.notifications;
    log.merge(this.#savedLogs.get(nodeId)?.() ?? [], Date.now());
    this.#savedLogs.set(nodeId, () => log.since(0));
  }

  async stop(nodeId: string): Promise<void> {
    await this.#running.get(nodeId)?.node.stop();
    this.#running.delete(nodeId);
  }

  kill(nodeId: string): void {
    const node = this.#running.get(nodeId)?.node;
    this.#running.delete(nodeId);
    this.copyLog(nodeId)();
    void node?.stop();
  }

  #reachedBy(nodeId: string): string[] {
    return [...this.#running.keys()].filter((id) => (id === this.cutOff) === (nodeId === this.cutOff));
  }

  #receive(sender: string, lines: readonly string[] = []): void {
    for (const line of lines) {
      const [state, alert = ""] = line.split(": alertname=");
      this.messages.push({ atMs: Date.now(), alert, isFiring: state === "firing", sender });
    }
  }

  #storageOf(
    nodeId: string,
    isAlive: () => boolean,
  ): Required<Pick<AlertNodeDeps, "series" | "submit" | "writes">> {
    const record = this.#availability.get(nodeId) ?? { storedAtMs: Date.now(), downtimeMs: 0, endedAtMs: 0 };
    this.#availability.set(nodeId, record);
    const refusedMs = (): number => Date.now() - record.storedAtMs;
    const downtimeMs = (): number =>
      refusedMs() + (record.storedAtMs - record.endedAtMs < 60_000 ? record.downtimeMs : 0);
    return {
      writes: {
        downtimeMs,
        canStore: () => {
          if (this.holdersVia(nodeId).length === 0) return refusedMs() < detectionMs;
          if (refusedMs() > detectionMs)
            Object.assign(record, { downtimeMs: downtimeMs(), endedAtMs: Date.now() });
          record.storedAtMs = Date.now();
          return true;
        },
      },
      series: async () => {
        if (this.isStoreDown) throw new Error("the store is down");
        const missing = this.hasAllData(nodeId) ? [] : ["too few brokers respond"];
        return { source: this.store.sourceOf(this.#reachedBy(nodeId)), missing: () => missing };
      },
      submit: async (reports) => {
        const holders = this.holdersVia(nodeId);
        if (!isAlive() || holders.length === 0) throw new Error("the write was refused");
        return storeReports(reports, (labels, atMs, value = Number.NaN) =>
          this.store.add(labels, atMs, value, holders),
        );
      },
    };
  }

  /** All brokers share one state machine, so a change is known everywhere at once. */
  #log(): SharedLog {
    const part = {
      state: this.#machine,
      propose: async ({ change }: { change: AlertsChange | AcknowledgementChange }) => this.agree(change),
      subscribe: (known: () => void) => known(),
    };
    return { open: () => part } as unknown as SharedLog;
  }

  #clusterOf(nodeId: string): AlertCluster {
    const { brokers } = this.setup;
    const cluster = {
      state: {
        members: new Map(brokers.map((id) => [id, { nodeId: id, state: "active" }])),
        ring: { epoch: 1, members: brokers.map((id) => ({ id, weight: 1, zone: "" })), parameters: {} },
      },
      alertPeerOf: (id: string) => {
        if (!this.#reachedBy(nodeId).includes(id)) throw new Error(`${id} does not respond`);
        return {
          syncAlerts: (request: object) =>
            this.#running.get(id)!.syncAlerts(create(SyncAlertsRequestSchema, request), {}),
        };
      },
      silentMsOf: () => undefined,
      impairmentOf: () => undefined,
    };
    // Only these parts of a cluster are used.
    return cluster as unknown as AlertCluster;
  }
}
