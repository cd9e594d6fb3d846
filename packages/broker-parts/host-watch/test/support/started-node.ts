import { dirname, join } from "node:path";
import type { Clock } from "@mon/base/internal";
import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import { type Intake, RejectionLog } from "@mon/intake";
import { StoreSource } from "@mon/query";
import { createLogger } from "@mon/runtime";
import { hostsPart, LocalLog } from "@mon/shared-state";
import { MemoryStore } from "@mon/store";
import { onTestFinished } from "vitest";
import { TempDirectory } from "../../../../../tools/harness/temp-directory.ts";
import { HostNode } from "../../src/host-node.ts";

/** Follows vitest's fake timers. */
const clock: Clock = {
  now: () => Date.now(),
  monotonicNow: () => Date.now(),
  setTimeout(callback, delayMs) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

export function configOf(...set: string[]): BrokerConfig {
  return loadConfig(brokerSchema, { set, defaults: { nodeId: "b1" } }).config;
}

/** Returns a path for `startedOn`. Its directory is removed after the test's nodes have stopped, because they write to it. */
export async function temporaryFile(): Promise<string> {
  const directory = await TempDirectory.create();
  onTestFinished(() => directory[Symbol.asyncDispose]());
  return join(directory.path, "hosts.jsonl");
}

const logs = new WeakMap<HostNode, { catchUp(): Promise<void> }>();

/** Resolves once a node's pending records are in its file. */
export async function writtenBy(node: HostNode): Promise<void> {
  await logs.get(node)!.catchUp();
}

/** Starts the host node of a standalone broker, which stops with the test. */
export async function startedOn(
  file: string | undefined,
  set: readonly string[] = [],
  opened?: MemoryStore,
): Promise<HostNode> {
  const store = opened ?? new MemoryStore();
  if (opened === undefined) await store.open();
  const log = new LocalLog(() => file).open(hostsPart);
  const node = new HostNode({
    config: configOf(...set),
    version: "0.1.0",
    cluster: undefined,
    log,
    rhythmFile: file && join(dirname(file), "host-rhythms.json"),
    isReady: () => true,
    store,
    clock,
    // The history of hosts is not looked at here.
    intake: () =>
      ({
        rejected: new RejectionLog(Date.now),
        native: { submit: async () => ({ refusals: [], rejections: [] }) },
      }) as unknown as Intake,
    source: new StoreSource(store),
    liveness: { lastHeartbeatMs: () => 0 },
    draining: new AbortController().signal,
    logger: createLogger("test", "fatal"),
  });
  await node.start();
  onTestFinished(async () => {
    await node.finishHistory();
    await node.stop();
    if (opened === undefined) await store.close();
  });
  logs.set(node, log);
  return node;
}
