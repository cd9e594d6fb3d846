/**
 * One member of the benchmark's key-value service. It uses only `openReplica` with default options, and calls `execute` once for each put.
 * The arguments are its id, its directory, its port for clients, its port for peers, and the peer ports of all members.
 */
import { once } from "node:events";
import { openReplica } from "@mon/raft-replica";
import { createGrpcServer } from "../../harness/raft-service/grpc-server.ts";
import { decodeCall, decodeRequests } from "../../harness/raft-service/wire.ts";

/** The last put of each key, as its request. The result of a put is the number of puts since the start. */
class Puts {
  #requests = new Map<string, Uint8Array>();
  #revision = 0;

  apply(request: Uint8Array): number {
    this.#requests.set(nameOf(putOf(request).key), request);
    return ++this.#revision;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const request = this.#requests.get(nameOf(key));
    return request && putOf(request).value;
  }

  snapshot(): Iterable<Uint8Array> {
    return this.#requests.values();
  }

  restore(requests: Uint8Array[]): void {
    this.#requests = new Map(requests.map((request) => [nameOf(putOf(request).key), request]));
  }
}

function putOf(request: Uint8Array): ReturnType<typeof decodeCall> {
  return decodeCall("put", decodeRequests(request)[0]!.call);
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1");
}

const [id = "", directory = "", port, listen = "", ...join] = process.argv.slice(2);
const machine = new Puts();
const replica = await openReplica({ id, directory, listen, join, machine });
const server = createGrpcServer({
  writes: {
    add(writer, number, request) {
      replica.execute(request).then(
        (revision) => writer.written(number, { revision, refused: false }),
        (error: unknown) => writer.failed(number, error),
      );
    },
  },
  async get(key, number) {
    const answer = { number, revision: 0, value: undefined, refused: false, error: undefined };
    return await replica
      .read(() => machine.get(key))
      .then(
        (value) => ({ ...answer, value }),
        ({ code }) => ({ ...answer, error: code }),
      );
  },
  operate: async () => replica.node.status(),
});
await once(server.listen(Number(port), "127.0.0.1"), "listening");
console.log(JSON.stringify({ id }));
process.once("SIGTERM", () => void replica.close());
await replica.closed;
process.exit(0);
