import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { MemoryRuleStore } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { LocalLog } from "@mon/shared-state";
import { pino } from "pino";
import { Registry } from "prom-client";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { openAgreement } from "../src/agreement.ts";
import { AlertEngine } from "../src/alert-engine.ts";
import { EvaluationCoordinator } from "../src/evaluation/coordinator.ts";
import { Notifier } from "../src/routing/notifier.ts";
import { RuleFiles } from "../src/rule-files.ts";
import { quietBroker } from "./support/quiet-broker.ts";
import { startMs } from "./support/start-time.ts";
import { TestNode } from "./support/test-node.ts";

let folder: string;
let server: Server;
let engine: AlertEngine | undefined;
/** The requests that receivers got. */
let received: { readonly path: string; readonly body: string }[];
/** The HTTP statuses of the next responses. When it is empty, the status is 200. */
let statuses: number[];

beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), "mon-alert-node-"));
  [received, statuses] = [[], []];
  server = createServer(async (request, response) => {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk);
    received.push({ path: request.url!, body: Buffer.concat(chunks).toString() });
    response.writeHead(statuses.shift() ?? 200).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
});

afterEach(async () => {
  await engine?.stop();
  engine = undefined;
  server.close();
  await rm(folder, { recursive: true });
});

const up = Labels.from([
  ["__name__", "up"],
  ["instance", "a"],
]);

it("evaluates rule files, and sends alerts until receivers accept them", async () => {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const file = path.join(folder, "rules.yaml");
  const rule = "groups: [{name: g, rules: [{alert: Down, expr: up == 0}]}]";
  await writeFile(file, rule);
  const clock = new VirtualClock(startMs);
  const store = new MemoryRuleStore();
  const config = {
    ruleFiles: [path.join(folder, "*.yaml")],
    starterRules: false,
    everyMs: 1_000,
    externalUrl: undefined,
    log: false,
    alertmanagers: [`${url}/am`],
    groupBy: ["alertname"],
    groupWaitMs: 0,
    groupIntervalMs: 0,
    repeatIntervalMs: 3_600_000,
    webhook: { url: `${url}/hook`, secret: undefined, bodyFile: undefined },
    email: { server: undefined, username: undefined, password: undefined, from: undefined, to: undefined },
  };
  const logger = pino({ level: "silent" });
  const coordinator = new EvaluationCoordinator({
    ...quietBroker,
    nodeId: "b1",
    cluster: undefined,
    everyMs: () => config.everyMs,
    mayStart: () => {},
    clock,
    logger,
  });
  const notifier = new Notifier(config, {
    coordinator,
    nodeId: "b1",
    cluster: undefined,
    notificationsFile: undefined,
    clock,
    logger,
  });
  const { receivers } = notifier;
  engine = new AlertEngine({
    ...quietBroker,
    hostStates: () => [],
    nodeId: "b1",
    config,
    notifier,
    store,
    clock,
    metrics: new Registry(),
    logger,
    coordinator,
    agreement: openAgreement(new LocalLog(() => undefined), clock.now),
  });
  store.add(up, clock.now(), 0);
  statuses = [500, 500];
  await engine.start();
  engine.startEvaluating();
  /** Advances the clock until `check` passes. */
  const until = async (check: () => void): Promise<void> => {
    await vi.waitFor(
      () => {
        clock.jump(1_000);
        check();
      },
      { timeout: 30_000, interval: 20 },
    );
  };
  const accepted = (): string[] =>
    receivers
      .deliveries()
      .filter(({ delivered }) => delivered)
      .map(({ receiver }) => receiver);
  await until(() => expect(accepted().sort()).toEqual([`${url}/am`, "webhook"]));
  expect(receivers.deliveries().filter(({ delivered }) => !delivered)).toHaveLength(2);
  const last = (to: string): unknown => JSON.parse(received.findLast((one) => one.path === to)!.body);
  expect(last("/hook")).toMatchObject({
    status: "firing",
    alerts: [{ labels: { alertname: "Down", instance: "a" } }],
  });
  expect(last("/am/api/v2/alerts")).toMatchObject([{ labels: { alertname: "Down", instance: "a" } }]);

  store.add(up, clock.now(), 1);
  await until(() => expect(last("/hook")).toMatchObject({ status: "resolved" }));
});

it("keeps the last valid rules of a file that has a problem, and says where it is", async () => {
  const file = path.join(folder, "rules.yaml");
  const loaded: string[][] = [];
  const files = new RuleFiles(
    [file.replace("rules.yaml", "rule?.yaml")],
    (all) => loaded.push(all.flatMap(({ groups }) => groups.map(({ name }) => name))),
    pino({ level: "silent" }),
  );
  await writeFile(file, "groups: [{name: a}]");
  await files.read();
  await writeFile(file, "groups: [{name: b}");
  await files.read();
  expect(files.problems).toEqual([expect.stringContaining("its last valid rules stay in force: 1:")]);
  await writeFile(file, "groups: [{name: Büro}]", "latin1");
  await files.read();
  expect(files.problems).toEqual([expect.stringContaining("expected UTF-8, got other bytes")]);
  await writeFile(file, "groups: [{}, {name: b, limit: x}]");
  await files.read();
  expect(files.problems).toEqual([expect.stringContaining(": 1:10: "), expect.stringContaining(": 1:31: ")]);
  await writeFile(file, "groups: [{name: b}]");
  await files.read();
  expect([loaded, files.problems]).toEqual([[["a"], ["b"]], []]);
});

it("a group that is late keeps its alerts, and says so", async () => {
  const store = new MemoryRuleStore();
  let readable = Promise.resolve();
  const series = async () => await readable.then(() => ({ source: store, missing: () => [] }));
  await using test = await TestNode.start({ series }, store);
  const text = "groups: [{name: g, rules: [{alert: A, expr: vector(1)}]}]";
  await test.client.applyRules({ name: "shop", text });
  await test.pass(0);
  const { promise, resolve } = Promise.withResolvers<void>();
  readable = promise;
  const late = {
    lastError: expect.stringMatching(/^its group is late: the last result is \w+ old$/),
    alerts: [{}],
  };
  await test
    .until(async () => expect(await test.groups()).toMatchObject([{ rules: [late] }]))
    .finally(resolve);
});
