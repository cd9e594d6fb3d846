import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { untilFormed } from "../ring.ts";
import { Program } from "./program.ts";

export interface InstalledBroker {
  readonly program: Program;
  readonly http: string;
  readonly grpc: string;
}

export interface InstalledBrokers {
  /** The folder of the installed package. */
  readonly installed: string;
  /** The folder for their data. */
  readonly folder: string;
  /** One for each broker. A single broker is standalone. */
  readonly peerPorts: readonly number[];
  /** The cgroup of each broker, if they have any. */
  readonly cgroups: readonly string[];
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

const readyMsMax = 180_000;

/** Starts brokers, and waits until they are ready. @param isNew - false for a restart on their data */
export async function startBrokers(
  stack: AsyncDisposableStack,
  { installed, folder, peerPorts, cgroups, args, env = {} }: InstalledBrokers,
  isNew: boolean,
): Promise<InstalledBroker[]> {
  const joining = isNew ? ["--bootstrap", "--join", peerPorts.map((port) => `127.0.0.1:${port}`).join()] : [];
  const brokers = await Promise.all(
    peerPorts.map(async (port, i) => {
      const own = ["--data-dir", path.join(folder, `${i}`), "--grpc-port", "0", "--http-port", "0", ...args];
      if (peerPorts.length > 1) own.push("--node-id", `broker-${i}`, "--peer-port", `${port}`, ...joining);
      const cgroup = cgroups[i];
      const program = stack.use(
        new Program(installed, "mon-broker", own, cgroup === undefined ? { env } : { env, cgroup }),
      );
      const urls = await program.listening();
      await untilReady(urls.http);
      return { program, ...urls };
    }),
  );
  if (isNew && brokers.length > 1) await untilFormed(brokers[0]!.grpc, brokers.length);
  return brokers;
}

async function untilReady(url: string): Promise<void> {
  for (const untilMs = performance.now() + readyMsMax; performance.now() < untilMs; await delay(200)) {
    const response = await fetch(`${url}/readyz`);
    await response.body?.cancel();
    if (response.ok) return;
  }
  throw new Error(`${url} is not ready after ${readyMsMax} ms`);
}
