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
  type TokenState,
} from "@mon/cluster";
import { type AuditLog, Caller, type CallerDeps, socketOf } from "@mon/rpc";
import { tokenOf } from "./bearer-token.ts";
import { withProxyUser } from "./proxy-user.ts";
import { sessionTokenOf } from "./session.ts";

/** Dependencies of {@link AccessControl}. */
export interface AccessControlDeps {
  /** The replicated state of the cluster; undefined for a standalone broker. */
  readonly cluster: { readonly state: ClusterState; readonly knowsTokens: boolean } | undefined;
  /**
   * The tokens created while the broker was standalone. After it joins a cluster they are no longer accepted, but its ports
   * still require credentials.
   */
  readonly standalone?: { readonly state: TokenState };
  /** A token from the configuration that always has the role admin. */
  readonly adminToken: string | undefined;
  /** A token that always has the role agent. */
  readonly agentToken?: string | undefined;
  /** Whether callers need credentials even while there are no tokens. */
  readonly isGuarded: boolean;
  readonly audit: AuditLog;
  readonly refused?: CallerDeps["refused"];
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
}

/** What is cached about a connection from its earlier calls. */
interface KnownConnection {
  readonly address: string;
  readonly certified: CertifiedName | undefined;
  /** The last accepted `Authorization` header, and the caller that it identifies. */
  authorization: string | undefined;
  principal: Principal | undefined;
}

type Tokens = ReadonlyMap<string, AccessToken>;

const noTokens: Tokens = new Map();

/** Authenticates and authorizes calls on the client-facing ports. The caller's identity is cached for each connection. */
export class AccessControl {
  readonly #deps: AccessControlDeps;
  readonly #access: Access;
  readonly #callers: CallerDeps;
  readonly #connections = new WeakMap<object, KnownConnection>();
  readonly #own: Tokens;
  /** When each existing token was last accepted, by token id. */
  readonly #lastUses = new Map<string, number>();
  #made: Tokens = noTokens;
  #all: Tokens;

  constructor(deps: AccessControlDeps) {
    this.#deps = deps;
    this.#own = new Map([...ownTokens(deps.agentToken, "agent"), ...ownTokens(deps.adminToken, "admin")]);
    this.#all = this.#own;
    this.#access = new Access({
      tokens: () => this.#tokens(),
      isMember: (nodeId) => deps.cluster?.state.members.has(nodeId) ?? false,
      isOpen: () => this.isOpen,
      guesses: new GuessLimiter(),
    });
    // Every call is checked again before it runs, and a stream with each message.
    const recheck: Access["recheck"] = (principal, nowMs) => {
      const refusal = this.#access.recheck(principal, nowMs);
      if (refusal === undefined && principal.tokenId !== undefined)
        this.#lastUses.set(principal.tokenId, nowMs);
      return refusal;
    };
    this.#callers = { access: { recheck }, audit: deps.audit, refused: deps.refused, now: deps.now };
  }

  /**
   * Whether anyone who can reach the ports may do everything. This holds until a token exists, if the broker listens on
   * loopback or is configured as insecure.
   */
  get isOpen(): boolean {
    const { isGuarded, standalone, cluster } = this.#deps;
    return this.knowsTokens && !(isGuarded || standalone?.state.isGuarded || cluster?.state.isGuarded);
  }

  /** False while a member has not read the tokens of its cluster yet. */
  get knowsTokens(): boolean {
    return this.#deps.cluster?.knowsTokens ?? true;
  }

  /** Returns when a token was last accepted, in milliseconds since the Unix epoch; undefined if it was not since the start. */
  lastUseOf(tokenId: string): number | undefined {
    return this.#lastUses.get(tokenId);
  }

  /**
   * Checks whether a request may call an operation, and returns the decision in a {@link Caller}. Repeated credentials on the
   * same connection cost two map lookups and no hashing.
   */
  admit(operation: string, request: IncomingMessage | Http2ServerRequest): Caller {
    const nowMs = this.#deps.now();
    const connection = this.#connection(request);
    // A session has precedence, because a proxy in front of the console may use `Authorization` for itself.
    const sessionToken = sessionTokenOf(request.headers);
    const authorization =
      sessionToken === undefined ? request.headers.authorization : `Bearer ${sessionToken}`;
    const { address, certified, principal } = connection;
    const call = { operation, address, headers: request.headers, connection };
    if (principal !== undefined && connection.authorization === authorization) {
      const answer = this.#access.readmit(operation, principal, nowMs);
      if (!("code" in answer))
        return new Caller(this.#callers, call, withProxyUser(answer, operation, request));
      // The caller's role may have changed, or the operation may need none, so the full check runs again.
      connection.principal = undefined;
    }
    const token = authorization === undefined ? undefined : tokenOf(authorization);
    const answer = this.#access.admit(operation, { address, certified, token }, nowMs);
    // A caller without credentials is not cached, as the next call may need some.
    if (!("code" in answer) && answer.role !== undefined) {
      connection.authorization = authorization;
      connection.principal = answer;
    }
    const named = "code" in answer ? answer : withProxyUser(answer, operation, request);
    return new Caller(this.#callers, call, named);
  }

  #tokens(): Tokens | undefined {
    if (!this.knowsTokens) return undefined;
    const made = (this.#deps.cluster ?? this.#deps.standalone)?.state.tokens ?? noTokens;
    // The map is immutable: the state gets a new one for each change.
    if (made !== this.#made) {
      this.#made = made;
      this.#all = this.#own.size === 0 ? made : new Map([...made, ...this.#own]);
      for (const id of this.#lastUses.keys()) if (!this.#all.has(id)) this.#lastUses.delete(id);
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

/** Converts a token that the broker was started with to a record, so that it is checked like all others. */
function ownTokens(token: string | undefined, role: AccessToken["role"]): Tokens {
  const read = token === undefined ? undefined : readToken("mon", token);
  if (read === undefined) return noTokens;
  return new Map([
    [read.id, { secretHash: read.secretHash, role, hostPattern: "*", createdAtMs: 0, note: "" }],
  ]);
}

/** The name in the verified client certificate of a connection, if it has one. */
function nameIn(socket: TLSSocket): CertifiedName | undefined {
  return socket.authorized ? certifiedNameOf(socket.getPeerX509Certificate()?.subjectAltName) : undefined;
}
