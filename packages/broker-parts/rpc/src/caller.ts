import type { IncomingHttpHeaders } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  type Access,
  type AccessRefusal,
  audiences,
  everyHost,
  hostRefusal,
  type Principal,
  type Role,
  type RoleName,
  roleNameOf,
} from "@mon/cluster";
import type { SenderLink } from "@mon/intake";
import type { AuditEntry, AuditLog } from "./audit-log.ts";

/** What the checks of a caller need. */
export interface CallerDeps {
  readonly access: Pick<Access, "recheck">;
  readonly audit: AuditLog;
  /** Called when a call is refused, or must end because its caller has lost access. */
  readonly refused?: ((operation: string, address: string, refusal: AccessRefusal) => void) | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
}

const codes = {
  UNAUTHENTICATED: Code.Unauthenticated,
  PERMISSION_DENIED: Code.PermissionDenied,
  RESOURCE_EXHAUSTED: Code.ResourceExhausted,
  UNAVAILABLE: Code.Unavailable,
} as const satisfies Record<AccessRefusal["code"], Code>;

/** Maximum hosts whose refusal is audited for one call. */
const foreignHostsMax = 16;

interface Call {
  readonly operation: string;
  readonly address: string;
  readonly headers?: IncomingHttpHeaders;
  /** Identifies the connection. */
  readonly connection?: object;
}

/** Returns the beginning of a header, as a short text that is safe in a label and in a terminal. */
function prefixOf(header: string | string[] = "", end: RegExp): string {
  return String(header)
    .split(end, 1)[0]!
    .replace(/[^ -~]/g, "")
    .trim()
    .slice(0, 64);
}

/** The caller of one call, and what it may do. */
export class Caller {
  readonly #deps: CallerDeps;
  readonly #operation: string;
  /** Its address, without port. */
  readonly address: string;
  readonly #call: Call;
  #link: SenderLink | undefined;
  readonly #principal: Principal | undefined;
  #refusal: AccessRefusal | undefined;
  #request: object | undefined;
  /** Returns whether the caller may report for a host. It is undefined if the caller may report for all hosts. */
  readonly mayReportFor: ((hostId: string) => boolean) | undefined;
  readonly #foreignHosts = new Set<string>();

  constructor(deps: CallerDeps, call: Call, answer: Principal | AccessRefusal) {
    this.#deps = deps;
    this.#operation = call.operation;
    this.address = call.address;
    this.#call = call;
    if ("code" in answer) {
      this.#refuse(answer);
      return;
    }
    this.#principal = answer;
    if (answer.hostPattern === everyHost) return;
    this.mayReportFor = (hostId) => {
      const refusal = hostRefusal(answer, hostId);
      if (refusal !== undefined) this.#noteForeign(hostId, refusal);
      return refusal === undefined;
    };
  }

  /** Tells this caller's reports from those of other senders. The headers that it reads are not verified, so it grants nothing. */
  get link(): SenderLink {
    if (this.#link !== undefined) return this.#link;
    const { headers = {}, connection } = this.#call;
    const origin = prefixOf(headers["x-forwarded-for"], /,/);
    const program = prefixOf(headers["user-agent"], /[/(]/) || "a sender";
    const address = origin || this.address.replace(/^::ffff:/, "");
    this.#link = {
      name: `${program} at ${address}`,
      connection: origin === "" ? connection : undefined,
      isScraper: this.#operation === "POST /api/v1/write",
    };
    return this.#link;
  }

  /** `token:<id>`, `certificate:<name>`, `broker:<node>`, or `anonymous`; never a secret. */
  get name(): string {
    return this.#entry.who;
  }

  /** The name that the caller's actions carry: the user that its proxy names, the note of its token, or else {@link name}. */
  get displayName(): string {
    return this.#principal?.user ?? this.#principal?.note ?? this.name;
  }

  /** What changes record about the caller: its display name, and the credential that was verified. */
  get identity(): string {
    const { user, note } = this.#principal ?? {};
    if (user !== undefined) return `${user} (via ${this.name})`;
    return note === undefined ? this.name : `${note} (${this.name})`;
  }

  /** @throws {ConnectError} PERMISSION_DENIED for a sign-in proxy, whose users could keep a token after they lose their account */
  assertMayCreateTokens(): void {
    if (this.#principal?.userHeader === undefined) return;
    this.#refuse({
      code: "PERMISSION_DENIED",
      reason: "the token of a sign-in proxy cannot create or restore tokens: use an admin's own token",
    });
    this.assertAllowed();
  }

  /** Like {@link role}, but it distinguishes operators from readers. */
  get roleName(): RoleName | undefined {
    return this.#principal && roleNameOf(this.#principal);
  }

  /** The hosts for which it may report. Unlike {@link mayReportFor}, using it leaves no entry in the audit log. */
  get hostPattern(): string | undefined {
    return this.#principal?.hostPattern;
  }

  /** Undefined for a caller without credentials. */
  get role(): Role | undefined {
    return this.#principal?.role;
  }

  /** The reason why the call was refused or must end, or undefined while it is allowed. Check it for each message. */
  get refusal(): AccessRefusal | undefined {
    if (this.#refusal === undefined && this.#principal !== undefined) {
      const refusal = this.#deps.access.recheck(this.#principal, this.#deps.now());
      if (refusal !== undefined) this.#refuse(refusal);
    }
    return this.#refusal;
  }

  /** @throws {ConnectError} if the call was refused or is no longer allowed */
  assertAllowed(): void {
    const { refusal } = this;
    if (refusal !== undefined) throw callError(refusal);
  }

  /** @throws {ConnectError} PERMISSION_DENIED when it may not report for a host */
  assertHost(hostId: string): void {
    const refusal = this.#principal === undefined ? undefined : hostRefusal(this.#principal, hostId);
    if (refusal === undefined) return;
    this.#deps.audit.refused(this.#entry, refusal.reason);
    this.#deps.refused?.(this.#operation, this.address, refusal);
    throw callError(refusal);
  }

  /** Adds details of the request to the call's audit entry. They must not contain secrets. */
  describe(request: object): void {
    this.#request = request;
  }

  /** Audits the outcome of the call, if only admins and operators may make it. */
  ended(outcome: string): void {
    const audience = audiences.get(this.#operation);
    const isForAdmins = audience !== undefined && audience !== "anyone" && audience.join() === "admin";
    if (isForAdmins && this.#refusal === undefined) this.#deps.audit.acted(this.#entry, outcome);
  }

  get #entry(): AuditEntry {
    const who = this.#principal ?? this.#refusal?.who;
    return {
      who: who?.name ?? "anonymous",
      ...(this.#principal?.user !== undefined && { user: this.#principal.user }),
      role: who && roleNameOf(who),
      address: this.address,
      operation: this.#operation,
      ...(this.#request !== undefined && { request: this.#request }),
    };
  }

  /** Audits a refused host only once, because a stream may last for hours. */
  #noteForeign(hostId: string, { reason }: AccessRefusal): void {
    const hosts = this.#foreignHosts;
    if (hosts.has(hostId) || hosts.size === foreignHostsMax) return;
    hosts.add(hostId);
    this.#deps.audit.refused(this.#entry, reason);
  }

  #refuse(refusal: AccessRefusal): void {
    this.#refusal = refusal;
    this.#deps.refused?.(this.#operation, this.address, refusal);
    this.#deps.audit.refused(this.#entry, refusal.reason);
  }
}

function callError({ code, reason, retryDelayMs }: AccessRefusal): ConnectError {
  const metadata =
    retryDelayMs === undefined ? {} : { "retry-after": String(Math.ceil(retryDelayMs / 1_000)) };
  return new ConnectError(reason, codes[code], metadata);
}
