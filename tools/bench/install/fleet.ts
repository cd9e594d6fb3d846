import { globSync, statSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient, type MonClient } from "@mon/client";
import { LevelStore } from "@mon/level-store";
import { startBroker, type Usage } from "./program.ts";
import { intervalMs, SimulatedHost, samplesPerReport } from "./simulated-host.ts";

const hourMs = 3_600_000;
/** The backlog that the fleet sends on connecting, so that the broker fills a journal and creates chunks. */
const backlogReports = 30_000;
const settleMs = 10_000;
const connectsAtOnce = 50;
const answerTimeoutMs = 60_000;

/**
 * Measures a broker's resource usage with `agents` hosts. Each has a real client with its own connection, registration and
 * heartbeats. Their reports are spread evenly over the interval.
 *
 * @throws when the broker has not stored every sample
 */
export async function measureFleet(
  installed: string,
  scratch: string,
  agents: number,
  stretchMs: number,
): Promise<Usage> {
  const limits = [`limits.connectionsMax=${2 * agents}`, `limits.connectionsPerAddressMax=${2 * agents}`];
  await using broker = startBroker(installed, path.join(scratch, `fleet-${agents}`), limits);
  const brokers = [(await broker.serving()).grpc];
  // The timeouts are long, because this one process runs all clients and may be slow to read a response.
  const patient = { silenceTimeoutMs: 20_000, connectTimeoutMs: 20_000, pingTimeoutMs: 20_000 };
  const clients = Array.from({ length: agents }, () => createClient({ brokers, ...patient }));
  const hosts = clients.map((_, number) => new SimulatedHost(number));
  const backlog = Math.min(100, Math.ceil(backlogReports / agents));
  const timers: NodeJS.Timeout[] = [];
  try {
    for (let first = 0; first < agents; first += connectsAtOnce) {
      const group = clients.slice(first, first + connectsAtOnce);
      await Promise.all(group.map((client, index) => connect(client, hosts[first + index]!, backlog)));
    }
    const startMs = Date.now();
    for (const [number, client] of clients.entries()) {
      const reportAt = (dueMs: number): void => {
        timers[number] = setTimeout(
          () => {
            client.report(hosts[number]!.report(dueMs));
            reportAt(dueMs + intervalMs);
          },
          Math.max(0, dueMs - Date.now()),
        );
      };
      reportAt(startMs + Math.floor((number * intervalMs) / agents));
    }
    await sleep(settleMs);
    const stretch = broker.measure();
    await sleep(stretchMs);
    const usage = stretch();
    for (const timer of timers) clearTimeout(timer);
    await Promise.all(clients.map(flushAll));
    return usage;
  } finally {
    for (const timer of timers) clearTimeout(timer);
    await Promise.all(clients.map((client) => client.stop()));
  }
}

/**
 * Measures the bytes per sample in LevelDB's files after `hosts` have sent six past hours. The hosts send one after another,
 * so that packing leaves little for LevelDB to compact. The journal has a fixed size and is not counted.
 */
export async function measureDisk(installed: string, scratch: string, hosts: number): Promise<number> {
  const dataDir = path.join(scratch, "disk");
  const endMs = Math.floor(Date.now() / hourMs) * hourMs;
  const reports = (6 * hourMs) / intervalMs;
  {
    await using broker = startBroker(installed, dataDir);
    const client = createClient({ brokers: [(await broker.serving()).grpc] });
    client.start();
    try {
      for (let number = 0; number < hosts; number++) {
        const host = new SimulatedHost(number);
        for (let left = reports; left > 0; left--) client.report(host.report(endMs - left * intervalMs));
        await flushAll(client);
      }
    } finally {
      await client.stop();
    }
  }
  {
    // The store is packed directly, because a running broker would wait until the hour of its own last report has ended.
    await using store = new LevelStore({ directory: path.join(dataDir, "store"), now: Date.now });
    await store.open();
    await store.pack(endMs + 2 * hourMs);
  }
  const files = globSync("store/**/*.{ldb,log}", { cwd: dataDir });
  const bytes = files.reduce((sum, file) => sum + statSync(path.join(dataDir, file)).size, 0);
  return bytes / (hosts * reports * samplesPerReport);
}

/** Registers a host, and sends its last `backlog` reports. */
async function connect(client: MonClient, host: SimulatedHost, backlog: number): Promise<void> {
  client.start();
  const registration = { hostId: host.hostId, agentName: "mon-agent", agentVersion: "1.0.0" };
  await client.register(registration, { signal: AbortSignal.timeout(answerTimeoutMs) });
  const nowMs = Date.now();
  for (let left = backlog; left > 0; left--) client.report(host.report(nowMs - left * intervalMs));
  await flushAll(client);
}

async function flushAll(client: MonClient): Promise<void> {
  await client.flush({ signal: AbortSignal.timeout(answerTimeoutMs) });
  const { rejected, dropped } = client.ledger.samples;
  if (rejected + dropped > 0)
    throw new Error(`a client lost samples: ${rejected} rejected, ${dropped} dropped`);
}
