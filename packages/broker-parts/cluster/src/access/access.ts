import type { CertifiedName } from "./certified-name.ts";
import type { GuessLimiter } from "./guess-limiter.ts";
import { fitsPattern } from "./host-pattern.ts";
import { mayCall, type Role } from "./role.ts";
import { findToken, type SecretRecord, type TokenGrant } from "./token.ts";

/** What a caller shows: the text of a token, or a certificate that was checked. A certificate has precedence. */
export interface Credentials {
  /** The caller's address, without port. */
  readonly address: string;
  readonly token?: string | undefined;
  readonly certified?: CertifiedName | undefined;
}

/** A caller that was admitted. */
export interface Principal {
  /** Undefined for a caller that shows nothing. */
  readonly role: Role | undefined;
  /** For logs and the audit: `token:<id>`, `certificate:<name>`, `broker:<node>`, or `anonymous`. */
  readonly name: string;
  readonly tokenId?: string;
  /** Hosts that it may report for. */
  readonly hostPattern: string;
  /** Admitted because callers need no token; only until they do. */
  readonly isUnchecked: boolean;
}

/** Why a caller was refused. */
export interface AccessRefusal {
  readonly code: "UNAUTHENTICATED" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "UNAVAILABLE";
  readonly reason: string;
  /** After how long it may try again. */
  readonly retryDelayMs?: number;
  /** The caller, where it is known. */
  readonly who?: Pick<Principal, "name" | "role">;
}

/** What access depends on. It may change between two calls, and is read for each. */
export interface AccessDeps {
  /** Tokens by id; undefined while they are not known. */
  readonly tokens: () => ReadonlyMap<string, SecretRecord & TokenGrant> | undefined;
  /** Whether a node is a member. */
  readonly isMember: (nodeId: string) => boolean;
  /** Whether every caller may do everything. Not asked while tokens are not known. */
  readonly isOpen: () => boolean;
  readonly guesses: GuessLimiter;
}

/** Decides which callers may do what. What is not allowed is refused. */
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

  /** As {@link admit}, for a caller that was admitted before on the same connection: its token is not searched again. */
  readmit(operation: string, principal: Principal, nowMs: number): Principal | AccessRefusal {
    return this.recheck(principal, nowMs) ?? this.#allow(operation, principal);
  }

  /**
   * Whether an admitted caller may continue. Asked with each message of a stream, so that a revoked or expired token ends it at once.
   * O(1), without a hash.
   *
   * @returns undefined when it may
   */
  recheck({ role, name, tokenId, isUnchecked }: Principal, nowMs: number): AccessRefusal | undefined {
    const tokens = this.#deps.tokens();
    if (isUnchecked)
      return tokens !== undefined && this.#deps.isOpen() ? undefined : nothingShown("continue");
    if (role === "peer") {
      const isMember = this.#deps.isMember(name.slice(peerPrefix.length));
      return isMember
        ? undefined
        : { code: "PERMISSION_DENIED", reason: `${name} is no member of the cluster` };
    }
    if (tokenId === undefined) return undefined;
    const record = tokens?.get(tokenId);
    return record === undefined ? revoked : refusalOf(record, nowMs);
  }

  #allow(operation: string, who: Principal): Principal | AccessRefusal {
    if (mayCall(operation, who.role)) return who;
    const { tokens, isOpen } = this.#deps;
    if (who.role === undefined) {
      if (tokens() === undefined) return notKnown;
      return isOpen() ? { ...who, isUnchecked: true } : nothingShown(`call ${operation}`);
    }
    const reason = `the role ${who.role} may not call ${operation}`;
    return { code: "PERMISSION_DENIED", reason, who };
  }

  #identify({ address, token, certified }: Credentials, nowMs: number): Principal | AccessRefusal {
    const { tokens, isMember, isOpen } = this.#deps;
    if (certified !== undefined) {
      const { role, name } = certified;
      if (role !== "peer") return principal(role, `certificate:${name}`, role === "agent" ? name : everyHost);
      if (isMember(name)) return principal(role, `${peerPrefix}${name}`, everyHost);
      return { code: "PERMISSION_DENIED", reason: `${name} is no member of the cluster` };
    }
    const known = tokens();
    // Where no token is needed, a wrong one does no harm.
    if (token === undefined || (known !== undefined && isOpen())) return anonymous;
    if (known === undefined) return notKnown;
    // Also for an address with many wrong tokens before: others may share it, and a check costs one hash.
    const found = findToken("mon", token, known);
    if (found === undefined) return this.#slowedDown(unknown, address, nowMs);
    const { id, record } = found;
    const name = `token:${id}`;
    const refusal = refusalOf(record, nowMs);
    if (refusal === undefined) return { ...principal(record.role, name, record.hostPattern), tokenId: id };
    return { ...this.#slowedDown(refusal, address, nowMs), who: { name, role: record.role } };
  }

  /** Makes an address wait that shows wrong tokens repeatedly. */
  #slowedDown(refusal: AccessRefusal, address: string, nowMs: number): AccessRefusal {
    const retryDelayMs = this.#deps.guesses.judge(address, nowMs);
    if (retryDelayMs === 0) return refusal;
    const reason = `${refusal.reason}; too many wrong tokens came from this address`;
    return { code: "RESOURCE_EXHAUSTED", reason, retryDelayMs };
  }
}

/** Why a caller may not report for a host, or undefined when it may. O(length of the id). */
export function hostRefusal({ hostPattern }: Principal, hostId: string): AccessRefusal | undefined {
  if (hostPattern === everyHost || fitsPattern(hostPattern, hostId)) return undefined;
  const reason = `this caller may report for hosts that fit ${hostPattern}, and not for ${hostId}`;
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
  reason: "this broker does not know yet who may call it: it is catching up with its cluster",
  retryDelayMs: 1_000,
};

function nothingShown(action: string): AccessRefusal {
  const reason = `a token or a certificate is needed to ${action}`;
  return { code: "UNAUTHENTICATED", reason };
}

function refusalOf({ expiresAtMs }: TokenGrant, nowMs: number): AccessRefusal | undefined {
  if (expiresAtMs === undefined || nowMs < expiresAtMs) return undefined;
  return { code: "UNAUTHENTICATED", reason: `the token expired at ${new Date(expiresAtMs).toISOString()}` };
}
