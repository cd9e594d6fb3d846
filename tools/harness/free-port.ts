import { once } from "node:events";
import { createServer } from "node:net";

/** A range below the ephemeral ports, so that no outgoing connection takes a port while its process restarts. */
const ports = { from: 20_000, count: 12_000 };

/** A port of 127.0.0.1 that is free now. */
export async function freePort(): Promise<number> {
  while (true) {
    const port = ports.from + Math.floor(Math.random() * ports.count);
    const server = createServer().listen(port, "127.0.0.1");
    const isFree = await once(server, "listening").then(
      () => true,
      () => false, // It is in use.
    );
    if (!isFree) continue;
    server.close();
    await once(server, "close");
    return port;
  }
}

/** Different ports of 127.0.0.1 that are free now. */
export async function freePorts(count: number): Promise<number[]> {
  const found = new Set<number>();
  while (found.size < count) found.add(await freePort());
  return [...found];
}
