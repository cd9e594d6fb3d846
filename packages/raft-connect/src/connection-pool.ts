import type { ClientHttp2Stream } from "node:http2";
import { assertCertificate } from "./peer-certificate.ts";
import { PeerConnection, type PeerConnectionDeps } from "./peer-connection.ts";
import { withResolvers } from "./with-resolvers.ts";

/** A connection with its users. Each user is represented by the function that tells it of a GOAWAY. */
interface Pooled extends Pick<PeerConnectionDeps, "url" | "tls"> {
  readonly opening: Promise<PeerConnection>;
  readonly abort: AbortController;
  readonly users: Set<() => void>;
  connection: PeerConnection | undefined;
}

/** One call on a pooled connection. */
export interface PooledCall {
  /** Resolves when the stream is open. @throws {RaftError} as {@link PeerConnection.open} */
  readonly stream: Promise<ClientHttp2Stream>;
  /** Ends the stream, and the connection if it has no other. Idempotent. */
  close(): Promise<void>;
}

/** Lets the calls to one address share a connection, if they have the same TLS options. A connection ends with its last call. */
export class ConnectionPool {
  readonly #pooled = new Set<Pooled>();

  /** @param onGoAway - called when the server asks to finish the call and reconnect */
  call(deps: PeerConnectionDeps, path: string, onGoAway: () => void): PooledCall {
    const pooled = this.#find(deps) ?? this.#open(deps);
    const { promise, resolve, reject } = withResolvers<ClientHttp2Stream>();
    let stream: ClientHttp2Stream | undefined;
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      closed ??= this.#release(pooled, onGoAway);
      stream?.destroy();
      reject(deps.signal.reason);
      return closed;
    };
    pooled.users.add(onGoAway);
    deps.signal.addEventListener("abort", () => void close(), { once: true });
    pooled.opening
      .then((connection) => {
        if (closed !== undefined) return;
        assertCertificate(deps.verifyPeer, connection.certificate, deps.peer);
        stream = connection.call(path, deps.headers?.());
        resolve(stream);
      })
      .catch(reject);
    return { stream: promise, close };
  }

  #find({ url, tls }: PeerConnectionDeps): Pooled | undefined {
    return [...this.#pooled].find(
      (one) => one.url === url && one.tls === tls && one.connection?.isOpen !== false,
    );
  }

  #open(deps: PeerConnectionDeps): Pooled {
    const abort = new AbortController();
    // Each call checks the certificate against its own peer.
    const opening = PeerConnection.open({ ...deps, verifyPeer: undefined, signal: abort.signal });
    const pooled: Pooled = {
      url: deps.url,
      tls: deps.tls,
      opening,
      abort,
      users: new Set(),
      connection: undefined,
    };
    this.#pooled.add(pooled);
    opening.then(
      (connection) => {
        pooled.connection = connection;
        connection.onGoAway(() => {
          for (const user of [...pooled.users]) user();
        });
      },
      () => this.#pooled.delete(pooled),
    );
    return pooled;
  }

  async #release(pooled: Pooled, user: () => void): Promise<void> {
    pooled.users.delete(user);
    if (pooled.users.size > 0) return;
    this.#pooled.delete(pooled);
    pooled.abort.abort();
    // The calls have reported a failure to connect.
    await (await pooled.opening.catch(() => undefined))?.close();
  }
}
