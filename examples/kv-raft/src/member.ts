import { once } from "node:events";
import { createServer, type Http2Server, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { RaftNode } from "@mon/raft";
import { ConnectTransport, systemClock as clock, serverOptions } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";
import { KeyValueService } from "./gen/kv/v1/kv_pb.ts";
import { createService, raftErrors } from "./service.ts";
import { State } from "./state.ts";

export interface MemberOptions {
  readonly id: string;
  /** The directory for the log and the snapshots. */
  readonly directory: string;
  /** The URLs of the members that are known at startup, by id. Later members are learned from the log. */
  readonly peers: ReadonlyMap<string, string>;
  /** The first members of a new cluster. Without them, the member continues from its log, or waits to be added. */
  readonly bootstrap?: readonly string[] | undefined;
}

/** One member: a Raft node with its disk, and one HTTP/2 port for both peers and clients. */
export class Member {
  readonly #node: RaftNode<undefined>;
  readonly #server: Http2Server;
  readonly #sessions = new Set<ServerHttp2Session>();

  constructor({ id, directory, peers, bootstrap }: MemberOptions) {
    const state = new State();
    const random = { next: Math.random };
    const urlOf = (peer: string) => state.urls.get(peer) ?? peers.get(peer);
    const transport = new ConnectTransport({ addressOf: urlOf, clock, random });
    const { log, stable, snapshots } = new LevelStorage({ directory });
    this.#node = new RaftNode(
      { id, clusterId: "kv", ...(bootstrap && { bootstrap: { voters: bootstrap } }) },
      { fsm: state, log, stable, snapshots, transport, clock, random },
    );

    const route = connectNodeAdapter({
      routes: (router) => {
        transport.routes(router);
        const options = { interceptors: [raftErrors], readMaxBytes: 1024 * 1024 };
        router.service(KeyValueService, createService(this.#node, state, urlOf), options);
      },
    });
    this.#server = createServer(serverOptions, (request, response) => {
      if (!transport.take(request, response)) route(request, response);
    });
    this.#server.on("session", (session) => {
      this.#sessions.add(session);
      session.once("close", () => this.#sessions.delete(session));
    });
  }

  /** Listens on the loopback address; port 0 is any free one. @returns the member's URL */
  async listen(port: number): Promise<string> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await this.#node.start();
  }

  async stop(): Promise<void> {
    await this.#node.stop();
    this.#server.close();
    for (const session of this.#sessions) session.destroy();
  }
}
