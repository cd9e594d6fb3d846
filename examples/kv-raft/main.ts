import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { openReplica } from "@mon/raft-replica";

// The state machine. Every replica applies the same commands in the same order.
let values = new Map<string, string>();
const machine = {
  apply: ([key, value]: [string, string]) => void values.set(key, value),
  snapshot: () => values,
  restore(entries: [string, string][]) {
    values = new Map(entries);
  },
};

const [id = "", httpPort, listen = "", ...join] = process.argv.slice(2);
const replica = await openReplica({ id, directory: `data/${id}`, listen, join, machine });

const server = createServer(async (request, response) => {
  const key = request.url!;
  try {
    if (request.method === "PUT") await replica.execute([key, await text(request)]);
    const value = await replica.read(() => values.get(key));
    response.writeHead(value === undefined ? 404 : 200).end(value);
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
});
server.listen(Number(httpPort), "127.0.0.1", () => console.log(`${id} serves port ${httpPort}`));

process.once("SIGTERM", () => replica.close());
process.once("SIGUSR2", () => replica.leave());
await replica.closed;
server.close();
