import { once } from "node:events";
import { createServer, type Server } from "node:net";

/** The blocks lie below the ephemeral ports, so that no outgoing connection takes a port while its process restarts. */
const blocks = { from: 20_000, count: 120, size: 100 };
/** A process releases its oldest block when it has more than this. */
const reservationsMax = 5;

const reservations: Server[] = [];
/** The reserved ports that have not been returned yet. */
const unused: number[] = [];
let refill: Promise<void> | undefined;

/**
 * Reserves a block of consecutive ports against other test processes, by listening on the port before them. A check that a port
 * is free would not be enough, because it stays free until its server has started, and is free again during each restart.
 */
export async function reservePorts(): Promise<number[]> {
  const start = Math.floor(Math.random() * blocks.count);
  for (let i = 0; i < blocks.count; i++) {
    const first = blocks.from + ((start + i) % blocks.count) * blocks.size;
    const server = await tryListen(first);
    if (server === undefined) continue;
    if (reservations.push(server.unref()) > reservationsMax) reservations.shift()?.close();
    return Array.from({ length: blocks.size - 1 }, (_, offset) => first + 1 + offset);
  }
  throw new Error(
    `all ${blocks.count} blocks of ports from ${blocks.from} are reserved: run fewer tests at once`,
  );
}

/** Returns a free port of 127.0.0.1 that no other caller gets, in this process or another. */
export async function freePort(): Promise<number> {
  while (true) {
    const port = unused.shift();
    if (port === undefined) {
      refill ??= reservePorts()
        .then((ports) => void unused.push(...ports))
        .finally(() => {
          refill = undefined;
        });
      await refill;
    } else if (await isFreePort(port)) return port;
  }
}

/** Returns several ports of {@link freePort}. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

export async function isFreePort(port: number): Promise<boolean> {
  const server = await tryListen(port);
  if (server !== undefined) await once(server.close(), "close");
  return server !== undefined;
}

/** @returns undefined if the port is in use */
function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
  return once(server, "listening").then(
    () => server,
    () => undefined,
  );
}
