import type { CertifiedName } from "./certified-name.ts";
import type { GuessLimiter } from "./guess-limiter.ts";
import { fitsPattern } from "./host-pattern.ts";
import { type GrantedRole, mayCall, type Role, roleNameOf } from "./role.ts";
import { findToken, type SecretRecord, type TokenGrant } from "./token.ts";

/** The credentials of a caller: a token, or the name from a verified certificate. A certificate has precedence. */
export interface Credentials {
  /** The caller's address, without port. */
  readonly address: string;
  readonly token?: string | undefined;
  readonly certified?: CertifiedName | undefined;
}

/** A caller that was admitted. */
export interface Principal extends GrantedRole<Role | undefined> {
  /** Undefined for a caller without credentials. */
  readonly role: Role | undefined;
  /** For logs and the audit: `token:<id>`, `certificate:<name>`, `broker:<node>`, or `anonymous`. */
  readonly name: string;
  readonly tokenId?: string;
  /** The note of its token, if that has one. */
  readonly note?: string;
  /** For the token of a sign-in proxy: the header that names the user. */
  readonly userHeader?: string;
  /** The user that this header names in the current request. */
  readonly user?: string;
  /** The pattern of the hosts that the caller may report for. */
  readonly hostPattern: string;
  /** Whether the caller was admitted only because authentication is off. Such a caller is refused once it is turned on. */
  readonly isUnchecked: boolean;
}

/** Why a caller was refused. */
export interface AccessRefusal {
  readonly code: "UNAUTHENTICATED" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "UNAVAILABLE";
  readonly reason: string;
  /** How long the caller should wait before it retries, in milliseconds. */
  readonly retryDelayMs?: number;
  /** The caller, where it is known. */
  readonly who?: Pick<Principal, "name" | "role" | "isOperator">;
}

/** The state that access decisions depend on. It is read again for each call, because it may change. */
export interface AccessDeps {
  /** Returns the tokens by id, or undefined until they have been loaded. */
  readonly tokens: () => ReadonlyMap<string, SecretRecord & TokenGrant> | undefined;
  /** Whether a node is a member. */
  readonly isMember: (nodeId: string) => boolean;
  /** Whether authentication is off, so that every caller may do everything. It is not called until the tokens are loaded. */
  readonly isOpen: () => boolean;
  readonly guesses: GuessLimiter;
}

/** Authenticates callers and authorises their operations. Anything that is not explicitly allowed is refused. */
export class Access {
  readonly #deps: AccessDeps;

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  /** Admits a caller to an operation of {@link audiences}, or returns why not. */
  admit(operation: string, credentials: Credentials, nowMs: number): Principal | AccessRefusal {
    const who = this.#identify(credentials, nowMs);
    return "code" in who ? who : this.#allow(operation, who);
  }

  /** Like {@link admit}, for a caller that was already admitted on this connection. Its token is not hashed again. */
  readmit(operation: string, principal: Principal, nowMs: number): Principal | AccessRefusal {
    return this.recheck(principal, nowMs) ?? this.#allow(operation, principal);
  }

  /**
   * Checks that an admitted caller is still allowed. Call it for each message of a stream, so that a revoked or expired token
   * ends the stream at once. O(1), with no hashing.
   *
   * @returns the refusal, or undefined if the caller may continue
   */
  recheck({ role, name, tokenId, isUnchecked }: Principal, nowMs: number): AccessRefusal | undefined {
    const tokens = this.#deps.tokens();
    if (isUnchecked)
      return tokens !== undefined && this.#deps.isOpen() ? undefined : missingCredentials("continue");
    if (role === "peer") {
      const isMember = this.#deps.isMember(name.slice(peerPrefix.length));
      return isMember
        ? undefined
        : { code: "PERMISSION_DENIED", reason: `${name} is not a member of the cluster` };
    }
    if (tokenId === undefined) return undefined;
    const record = tokens?.get(tokenId);
    return record === undefined ? revoked : refusalOf(record, nowMs);
  }

  #allow(operation: string, who: Principal): Principal | AccessRefusal {
    if (mayCall(operation, roleNameOf(who))) return who;
    const { tokens, isOpen } = this.#deps;
    if (who.role === undefined) {
      if (tokens() === undefined) return notKnown;
      return isOpen() ? { ...who, isUnchecked: true } : missingCredentials(`call ${operation}`);
    }
    const reason = `the role ${roleNameOf(who)} may not call ${operation}`;
    return { code: "PERMISSION_DENIED", reason, who };
  }

  #identify({ address, token, certified }: Credentials, nowMs: number): Principal | AccessRefusal {
    const { tokens, isMember, isOpen } = this.#deps;
    if (certified !== undefined) {
      const { role, name, isOperator } = certified;
      if (role !== "peer")
        return {
          ...principal(role, `certificate:${name}`, role === "agent" ? name : everyHost),
          ...(isOperator && { isOperator }),
        };
      if (isMember(name)) return principal(role, `${peerPrefix}${name}`, everyHost);
      return { code: "PERMISSION_DENIED", reason: `${name} is not a member of the cluster` };
    }
    const known = tokens();
    if (token === undefined) return anonymous;
    if (known === undefined) return notKnown;
    // The token is checked even if the address is throttled, because other callers may share the address and a check costs one
    // hash.
    const found = findToken("mon", token, known);
    // When authentication is off, an invalid token is ignored. A valid one keeps its streams open when it is turned on.
    if (found === undefined) return isOpen() ? anonymous : this.#throttled(unknown, address, nowMs);
    const { id, record } = found;
    const name = `token:${id}`;
    const refusal = refusalOf(record, nowMs);
    const { role, isOperator, hostPattern, note, userHeader } = record;
    const who = { name, role, ...(isOperator && { isOperator }) };
    if (refusal === undefined)
      return {
        ...who,
        hostPattern,
        isUnchecked: false,
        tokenId: id,
        ...(note && { note }),
        ...(userHeader && { userHeader }),
      };
    return { ...this.#throttled(refusal, address, nowMs), who };
  }

  /** Records an invalid token, and adds a retry delay if the address has sent too many. */
  #throttled(refusal: AccessRefusal, address: string, nowMs: number): AccessRefusal {
    const retryDelayMs = this.#deps.guesses.judge(address, nowMs);
    if (retryDelayMs === 0) return refusal;
    const reason = `${refusal.reason}; too many wrong tokens came from this address`;
    return { code: "RESOURCE_EXHAUSTED", reason, retryDelayMs };
  }
}

/** Why a caller may not report for a host, or undefined when it may. O(length of the id). */
export function hostRefusal({ hostPattern }: Principal, hostId: string): AccessRefusal | undefined {
  if (hostPattern === everyHost || fitsPattern(hostPattern, hostId)) return undefined;
  const reason = `this caller may report for hosts that match ${hostPattern}, and not for ${hostId}`;
  return { code: "PERMISSION_DENIED", reason };
}

/** The pattern of all hosts. */
export const everyHost = "*";

const peerPrefix = "broker:";

function principal(role: Role, name: string, hostPattern: string): Principal {
  return { role, name, hostPattern, isUnchecked: false };
}

const anonymous: Principal = {
  role: undefined,
  name: "anonymous",
  hostPattern: everyHost,
  isUnchecked: false,
};

const unknown: AccessRefusal = {
  code: "UNAUTHENTICATED",
  reason: "the token is not one of this cluster",
};
const revoked: AccessRefusal = { code: "UNAUTHENTICATED", reason: "the token was revoked" };
const notKnown: AccessRefusal = {
  code: "UNAVAILABLE",
  reason: "this broker is still catching up with its cluster",
  retryDelayMs: 1_000,
};

function missingCredentials(action: string): AccessRefusal {
  const reason = `a token or a certificate is needed to ${action}`;
  return { code: "UNAUTHENTICATED", reason };
}

function refusalOf({ expiresAtMs }: TokenGrant, nowMs: number): AccessRefusal | undefined {
  if (expiresAtMs === undefined || nowMs < expiresAtMs) return undefined;
  return { code: "UNAUTHENTICATED", reason: `the token expired at ${new Date(expiresAtMs).toISOString()}` };
}
