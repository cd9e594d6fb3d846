import { type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "./free-port.ts";

/** A third-party server on the loopback address. */
export interface Neighbour extends AsyncDisposable {
  readonly pid: number;
  readonly port: number;
}

const startTimeoutMs = 120_000;

/** Starts a program on a free port, and waits until it listens. This is for programs that cannot pick a port themselves. */
export async function startNeighbour(
  commandOf: (port: number) => readonly [string, ...string[]],
  options: Pick<SpawnOptions, "cwd" | "env"> = {},
): Promise<Neighbour> {
  const port = await freePort();
  const [command, ...args] = commandOf(port);
  const child = spawn(command, args, { ...options, stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  child.stderr.on("data", (chunk) => {
    log = `${log}${chunk}`.slice(-2_000);
  });
  await once(child, "spawn");
  const exited = once(child, "exit");
  const end = (): boolean => child.kill("SIGKILL");
  process.once("exit", end);
  const stop = async (): Promise<void> => {
    end();
    await exited;
    process.off("exit", end);
  };
  const untilMs = performance.now() + startTimeoutMs;
  while (child.exitCode === null && performance.now() < untilMs) {
    if (await isListening(port)) return { pid: child.pid!, port, [Symbol.asyncDispose]: stop };
    await delay(50);
  }
  await stop();
  throw new Error(`${command} does not listen on port ${port}: ${log}`);
}

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
