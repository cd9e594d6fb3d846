import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { type Client, createClient, createRouterTransport } from "@connectrpc/connect";
import { MemoryRuleStore } from "@mon/alerts";
import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import type { Outcome, PlainLabel, PlainReport } from "@mon/intake";
import { Labels } from "@mon/promql";
import { AlertService, type RuleGroup } from "@mon/proto";
import { LocalLog } from "@mon/shared-state";
import { noInstance } from "@mon/store/internal";
import { pino } from "pino";
import { Registry } from "prom-client";
import { expect, vi } from "vitest";
import { VirtualClock } from "../../../../../tools/harness/virtual-clock.ts";
import { AlertNode, type AlertNodeDeps } from "../../src/alert-node.ts";
import { quietBroker } from "./quiet-broker.ts";
import { startMs } from "./start-time.ts";

/** The settings under `alerts`, as in a configuration file. */
export type Settings = Readonly<Record<string, unknown>>;

export interface Request {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** An {@link AlertNode} with an in-memory store, a virtual clock, and an HTTP server that records all requests. */
export class TestNode {
  readonly clock: VirtualClock = new VirtualClock(startMs);
  readonly store: MemoryRuleStore;
  readonly metrics: Registry = new Registry();
  readonly requests: Request[] = [];
  readonly logged: string[] = [];
  readonly node: AlertNode;
  readonly client: Client<typeof AlertService>;
  readonly #folder: string;
  readonly #server: Server;
  #settings: Settings = {
    starterRules: false,
    log: false,
    everyMs: "1s",
    groupWaitMs: 0,
    groupIntervalMs: 0,
  };

  private constructor(folder: string, deps: Partial<AlertNodeDeps>, store: MemoryRuleStore) {
    this.store = store;
    this.#folder = folder;
    this.#server = createServer(async (request, response) => {
      const body = Buffer.concat(await request.toArray()).toString();
      this.requests.push({ path: request.url!, headers: request.headers, body });
      if (request.url !== "/hanging") response.writeHead(request.url === "/wrong" ? 404 : 200).end();
    });
    this.node = new AlertNode({
      ...quietBroker,
      queryLimits: configOf(this.#settings).query,
      config: configOf(this.#settings),
      cluster: undefined,
      log: new LocalLog(() => undefined),
      metrics: this.metrics,
      clock: this.clock,
      draining: new AbortController().signal,
      logger: pino({}, { write: (line) => this.logged.push(JSON.parse(line).msg) }),
      series: async () => ({ source: this.store, missing: () => [] }),
      submit: async (reports) => storeReports(reports, (...sample) => this.store.add(...sample)),
      hostStates: () => [],
      senders: () => [],
      ...deps,
    });
    this.client = createClient(
      AlertService,
      createRouterTransport((router) => router.service(AlertService, this.node.service)),
    );
  }

  static async start(
    deps: Partial<AlertNodeDeps> = {},
    store: MemoryRuleStore = new MemoryRuleStore(),
  ): Promise<TestNode> {
    const test = new TestNode(await mkdtemp(path.join(os.tmpdir(), "mon-alert-node-")), deps, store);
    await new Promise<void>((resolve) => test.#server.listen(0, "127.0.0.1", resolve));
    await test.node.start();
    return test;
  }

  /** The address of a path at the server. It refuses `/wrong`, and never responds to `/hanging`. */
  url(name: string): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${name}`;
  }

  /** The bodies that a path got, parsed. */
  bodies<Body>(name: string): Body[] {
    return this.requests.filter((one) => one.path === `/${name}`).map(({ body }) => JSON.parse(body));
  }

  /** Writes a temporary file and returns its path. */
  async file(name: string, text: string): Promise<string> {
    await writeFile(path.join(this.#folder, name), text);
    return path.join(this.#folder, name);
  }

  /** Changes some settings. A value of undefined removes the setting. */
  set(settings: Settings): void {
    this.node.configure(configOf({ ...this.#settings, ...settings }));
    this.#settings = { ...this.#settings, ...settings };
  }

  async groups(): Promise<RuleGroup[]> {
    return (await this.client.listRuleGroups({})).groups;
  }

  /** Advances the clock in steps until `check` passes. */
  async until(check: () => unknown, stepMs = 1_000): Promise<void> {
    const step = async (): Promise<void> => {
      this.clock.jump(stepMs);
      await check();
    };
    await vi.waitFor(step, { timeout: 60_000, interval: 5 });
  }

  /** Advances the clock, and waits until all groups have been evaluated after that. */
  async pass(ms: number): Promise<void> {
    const endMs = this.clock.now() + ms;
    this.clock.jump(ms);
    await this.until(async () => {
      const times = (await this.groups()).flatMap(({ rules }) => rules.map((rule) => rule.evaluatedAtMs));
      expect(times.length > 0 && times.every((atMs) => atMs > endMs)).toBe(true);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node.stop();
    this.#server.close();
    await rm(this.#folder, { recursive: true });
  }
}

/** Passes each sample to `add`, as an intake that rejects nothing. */
export function storeReports(
  reports: readonly PlainReport[],
  add: (labels: Labels, atMs: number, value: number | undefined) => void,
): Outcome {
  if (reports.flatMap(({ samples }) => samples).length > 10_000)
    throw new Error("too many samples in a batch");
  for (const { timestampMs, samples } of reports) {
    for (const { name, labels = [], value } of samples) {
      const pairs = (labels as readonly PlainLabel[]).map(
        (label) => [String(label.name), String(label.value)] as const,
      );
      const all = Labels.from([
        ["__name__", String(name)],
        ...pairs.filter(([, text]) => text !== noInstance),
      ]);
      add(all, Number(timestampMs), Number.isNaN(value) ? undefined : Number(value));
    }
  }
  // The rule store reads only these two fields of the outcome.
  return { refusals: [], rejections: [] } as unknown as Outcome;
}

export function configOf(alerts: Settings): BrokerConfig {
  const file = { path: "mon.yaml", text: JSON.stringify({ nodeId: "b1", dataDir: "/unused", alerts }) };
  return loadConfig(brokerSchema, { file }).config;
}
