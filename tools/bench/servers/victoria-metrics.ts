/**
 * Runs VictoriaMetrics on a free port, with default settings except for one flag, and sends its port and process id to the
 * parent. Its data is discarded, so it is killed with this process without flushing.
 */

import { spawn } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../harness/free-port.ts";

const startTimeoutMs = 15_000;
const checkMs = 50;

const [command, dataDir] = process.argv.slice(2);
if (command === undefined || dataDir === undefined)
  throw new Error("expected a command and a data directory");

const port = await freePort();
const server = spawn(
  command,
  [
    `-storageDataPath=${dataDir}`,
    `-httpListenAddr=127.0.0.1:${port}`,
    // Each Influx field becomes a metric of the same name, so that all servers get the same series.
    "-influxSkipMeasurement",
    "-loggerLevel=ERROR",
  ],
  { stdio: ["ignore", "ignore", "inherit"] },
);
process.once("SIGTERM", () => server.kill("SIGKILL"));
server.once("error", (error) => {
  console.error(error.message);
  process.exit(1);
});
server.once("exit", (code) => process.exit(code ?? 0));
await healthy();
process.send?.({ port, pid: server.pid });

async function healthy(): Promise<void> {
  const untilMs = performance.now() + startTimeoutMs;
  while (performance.now() < untilMs) {
    // The connection is refused until the server listens.
    const response = await fetch(`http://127.0.0.1:${port}/health`).catch(() => undefined);
    await response?.body?.cancel();
    if (response?.ok) return;
    await sleep(checkMs);
  }
  server.kill("SIGKILL");
  throw new Error(`waited ${startTimeoutMs} ms for VictoriaMetrics to be healthy`);
}
