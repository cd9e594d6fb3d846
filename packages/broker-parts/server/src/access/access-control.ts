import type { IncomingMessage } from "node:http";
import type { Http2ServerRequest } from "node:http2";
import { TLSSocket } from "node:tls";
import {
  Access,
  type AccessToken,
  type CertifiedName,
  type ClusterState,
  certifiedNameOf,
  GuessLimiter,
  type Principal,
  readToken,
} from "@mon/cluster";
import { type AuditLog, Caller, type CallerDeps, socketOf } from "@mon/rpc";

/** What access control works with. */
export interface AccessControlDeps {
  /** The state that the cluster has agreed on; undefined for a single broker. */
  readonly cluster: { readonly state: ClusterState; readonly knowsTokens: boolean } | undefined;
  /** A token from the configuration that always has the role admin. */
  readonly adminToken: string | undefined;
  /** Whether callers need credentials even while there are no tokens. */
  readonly isGuarded: boolean;
  readonly audit: AuditLog;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
}

/** What earlier calls of a connection have shown. */
interface KnownConnection {
  readonly address: string;
  readonly certified: CertifiedName | undefined;
  /** The last accepted header, and the caller that it belongs to. */
  authorization: string | undefined;
  principal: Principal | undefined;
}

type Tokens = ReadonlyMap<string, AccessToken>;

const noTokens: Tokens = new Map();

/** Decides which calls are allowed on the ports for callers. Caches the caller of each connection. */
export class AccessControl {
  readonly #deps: AccessControlDeps;
  readonly #access: Access;
  readonly #callers: CallerDeps;
  readonly #connections = new WeakMap<object, KnownConnection>();
  readonly #own: Tokens;
  #clusters: Tokens = noTokens;
  #all: Tokens;

  constructor(deps: AccessControlDeps) {
    this.#deps = deps;
    this.#own = ownTokens(deps.adminToken);
    this.#all = this.#own;
    this.#access = new Access({
      tokens: () => this.#tokens(),
      isMember: (nodeId) => deps.cluster?.state.members.has(nodeId) ?? false,
      isOpen: () => this.isOpen,
      guesses: new GuessLimiter(),
    });
    this.#callers = { access: this.#access, audit: deps.audit, now: deps.now };
  }

  /**
   * Whether anyone who can reach the ports may do everything. That is so until there is a token, on loopback or where it was
   * configured as insecure.
   */
  get isOpen(): boolean {
    const { isGuarded, cluster } = this.#deps;
    return !isGuarded && (cluster === undefined || (cluster.knowsTokens && !cluster.state.isGuarded));
  }

  /**
   * Checks whether a request may call an operation; the {@link Caller} has the answer. The same credentials on the same connection
   * cost two map look-ups and no hash.
   */
  admit(operation: string, request: IncomingMessage | Http2ServerRequest): Caller {
    const nowMs = this.#deps.now();
    const connection = this.#connection(request);
    const { authorization } = request.headers;
    const { address, certified, principal } = connection;
    if (principal !== undefined && connection.authorization === authorization) {
      const answer = this.#access.readmit(operation, principal, nowMs);
      if (!("code" in answer)) return new Caller(this.#callers, { operation, address }, answer);
      // The caller may have another role by now, or need none: check it again.
      connection.principal = undefined;
    }
    const token = authorization === undefined ? undefined : tokenOf(authorization);
    const answer = this.#access.admit(operation, { address, certified, token }, nowMs);
    // A caller without credentials is not cached, as the next call may need some.
    if (!("code" in answer) && answer.role !== undefined) {
      connection.authorization = authorization;
      connection.principal = answer;
    }
    return new Caller(this.#callers, { operation, address }, answer);
  }

  #tokens(): Tokens | undefined {
    const { cluster } = this.#deps;
    if (cluster === undefined) return this.#own;
    if (!cluster.knowsTokens) return undefined;
    const { state } = cluster;
    // The map is immutable: the state gets a new one for each change.
    if (state.tokens !== this.#clusters) {
      this.#clusters = state.tokens;
      this.#all = this.#own.size === 0 ? state.tokens : new Map([...state.tokens, ...this.#own]);
    }
    return this.#all;
  }

  #connection(request: IncomingMessage | Http2ServerRequest): KnownConnection {
    const key: object = "stream" in request ? (request.stream.session ?? request.stream) : request.socket;
    let known = this.#connections.get(key);
    if (known === undefined) {
      const socket = "stream" in request ? socketOf(request.stream.session) : request.socket;
      known = {
        address: socket?.remoteAddress ?? "",
        certified: socket instanceof TLSSocket ? nameIn(socket) : undefined,
        authorization: undefined,
        principal: undefined,
      };
      this.#connections.set(key, known);
    }
    return known;
  }
}

const bearer = /^Bearer +(\S{1,200})$/i;
const basic = /^Basic +(\S{1,600})$/i;

/** The token in a header; empty if it has none. Programs that know only basic authentication, such as `vmctl`, send it as the password. */
function tokenOf(authorization: string): string {
  const pair = basic.exec(authorization)?.[1];
  if (pair === undefined) return bearer.exec(authorization)?.[1] ?? "";
  return /^[^:]*:(\S{1,200})$/.exec(Buffer.from(pair, "base64").toString())?.[1] ?? "";
}

/** The token of the configuration as a record, so that it is checked like all others. */
function ownTokens(adminToken: string | undefined): Tokens {
  const read = adminToken === undefined ? undefined : readToken("mon", adminToken);
  if (read === undefined) return noTokens;
  const { id, secretHash } = read;
  const record = {
    secretHash,
    role: "admin",
    hostPattern: "*",
    createdAtMs: 0,
    note: "access.adminToken",
  } as const;
  return new Map([[id, record]]);
}

/** The name in the verified client certificate of a connection, if it has one. */
function nameIn(socket: TLSSocket): CertifiedName | undefined {
  return socket.authorized ? certifiedNameOf(socket.getPeerX509Certificate()?.subjectAltName) : undefined;
}
