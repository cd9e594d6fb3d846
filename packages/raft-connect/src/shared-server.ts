import type { Http2Server, Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { Identity } from "@mon/raft";
import { ConnectionPool } from "./connection-pool.ts";
import type { ServerSessions } from "./server-sessions.ts";

/** The request header that names the node which a call is for. */
export const receiverHeader = "mon-raft-receiver";

/** Returns the value of {@link receiverHeader} for a node. */
export function receiverName({ clusterId, nodeId }: Pick<Identity, "clusterId" | "nodeId">): string {
  // The conversion replaces lone surrogates, on which `encodeURIComponent` throws.
  return [clusterId, nodeId].map((id) => encodeURIComponent(Buffer.from(id).toString())).join("/");
}

/** A transport on a server. */
export interface Mounted {
  /** The {@link receiverName} of its node. It is undefined until the transport starts. */
  readonly name: () => string | undefined;
  readonly isStopped: () => boolean;
  /** @returns false if the request is not a call of the service */
  readonly serve: (request: Http2ServerRequest, response: Http2ServerResponse) => boolean;
}

/** The common prefix of the service's request paths. */
const pathPrefix = "/mon.v1.RaftService/";
const servers = new WeakMap<Http2Server, SharedServer>();

/** Passes each request of a server to one of its transports. These also share their outgoing connections. */
export class SharedServer {
  readonly pool: ConnectionPool = new ConnectionPool();
  #mounted: Mounted[] = [];

  /** @param sessions - manages the server's connections, if this is its first transport */
  static mount(server: Http2Server, mounted: Mounted, sessions: ServerSessions): SharedServer {
    const shared = servers.get(server) ?? new SharedServer(server, sessions);
    servers.set(server, shared);
    shared.#mounted = [...shared.#mounted.filter((one) => !one.isStopped()), mounted];
    return shared;
  }

  private constructor(server: Http2Server, sessions: ServerSessions) {
    sessions.watch(server);
    server.on("request", (request: Http2ServerRequest, response: Http2ServerResponse) => {
      if (this.#receiverOf(request).serve(request, response)) return;
      if (!request.url.startsWith(pathPrefix) && server.listenerCount("request") > 1) return;
      response.writeHead(404);
      response.end();
    });
  }

  /**
   * Releases before 0.6 name no receiver, and reach the first transport. A call for an unknown node goes to a transport that has not
   * started, because the node may be that one. Any other transport refuses it, and reports that.
   */
  #receiverOf({ headers }: Http2ServerRequest): Mounted {
    const name = headers[receiverHeader];
    const mounted = this.#mounted;
    if (name === undefined) return mounted[0]!;
    return (
      mounted.findLast((one) => one.name() === name) ??
      mounted.find((one) => one.name() === undefined) ??
      mounted[0]!
    );
  }
}
