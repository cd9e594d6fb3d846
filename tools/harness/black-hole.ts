import { once } from "node:events";
import { connect } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";

/** A port of 127.0.0.1 at which connection attempts get no response. */
export interface BlackHole extends AsyncDisposable {
  readonly port: number;
}

/** Listens, and then blocks its thread, so that it never accepts a connection. */
const listener = `
  const { parentPort, workerData: port } = require("node:worker_threads");
  const server = require("node:net").createServer();
  server.listen({ host: "127.0.0.1", port, backlog: 1 }, () => {
    parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });
`;

/** Linux queues one connection more than the backlog. */
const acceptQueueLength = 2;

/** Makes the kernel drop every SYN to a port, by filling the accept queue of its listener. This needs no privileges. */
export async function openBlackHole(wantedPort = 0): Promise<BlackHole> {
  const worker = new Worker(listener, { eval: true, execArgv: [], workerData: wantedPort });
  const [port] = await once(worker, "message");
  // These are not awaited, because another client may have taken a place in the queue.
  const fillers = Array.from({ length: acceptQueueLength }, () =>
    connect(port, "127.0.0.1").on("error", () => {}),
  );
  await nextTurn();
  return {
    port,
    async [Symbol.asyncDispose]() {
      for (const socket of fillers) socket.destroy();
      await worker.terminate();
    },
  };
}
