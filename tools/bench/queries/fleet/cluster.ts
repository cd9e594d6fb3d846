import fs from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService } from "@mon/proto";
import type { BrokerStart } from "../../server.ts";
import { type MonServer, type QueryServer, startMon } from "../servers.ts";

/** How long a cluster may take until all its brokers serve, and the polling interval. */
const readiness = { timeoutMs: 120_000, pollMs: 200 } as const;

/** Starts a broker for each port, and waits until all of them serve their share. An empty folder gets a new cluster. */
export async function startCluster(
  folder: string,
  peerPorts: readonly number[],
  settings: readonly string[],
  start: Pick<BrokerStart, "logged" | "script"> = {},
): Promise<QueryServer & { readonly members: readonly MonServer[] }> {
  const isNew = fs.mkdirSync(folder, { recursive: true }) !== undefined;
  await using stack = new AsyncDisposableStack();
  const members: MonServer[] = [];
  for (const [index, peerPort] of peerPorts.entries()) {
    const nodeId = `broker-${index}`;
    const joining = index === 0 ? ["--bootstrap"] : ["--join", `127.0.0.1:${peerPorts[0]}`];
    const args = ["--node-id", nodeId, "--peer-port", `${peerPort}`, ...(isNew ? joining : [])];
    members.push(stack.use(await startMon(path.join(folder, nodeId), settings, { ...start, args })));
  }
  const untilMs = performance.now() + readiness.timeoutMs;
  while (!(await isReady(members))) {
    if (performance.now() > untilMs)
      throw new Error(`the cluster in ${folder} is not ready after ${readiness.timeoutMs} ms`);
    await delay(readiness.pollMs);
  }
  const running = stack.move();
  const [first, ...others] = members;
  return {
    members,
    pid: first!.pid,
    otherPids: others.map(({ pid }) => pid),
    port: first!.port,
    async verified() {
      await Promise.all(members.map((member) => member.verified()));
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function isReady(members: readonly MonServer[]): Promise<boolean> {
  for (const { port } of members) {
    const response = await fetch(`http://127.0.0.1:${port}/readyz`);
    await response.body?.cancel();
    if (!response.ok) return false;
  }
  const transport = createGrpcTransport({ baseUrl: `http://127.0.0.1:${members[0]!.grpcPort}` });
  const { ring, pending, uncleared } = await createClient(AdminService, transport).getRing({ stale: true });
  return ring?.members.length === members.length && pending === undefined && uncleared.length === 0;
}
