import type { X509Certificate } from "node:crypto";
import { Code, ConnectError, type HandlerContext } from "@connectrpc/connect";
import { type ClusterState, certifiedNameOf, knownCommandVersion, safeDefaultsSince } from "@mon/cluster";
import type { JoinRequest } from "@mon/proto/internal";
import type { AuditLog } from "@mon/rpc";
import { type PeerCredentials, peerSecretHeader } from "../access/peer-credentials.ts";
import { addressKey, certificateKey } from "./call-context.ts";
import { certificateRefusal, namesBroker } from "./peer-tls.ts";

export interface PeerGateDeps {
  readonly state: () => ClusterState;
  /** Whether the state may lack members, as it does after a start. Default: never. */
  readonly isStateStale?: () => boolean;
  /** Whether callers must present certificates. */
  readonly isSecure: boolean;
  /** Undefined if callers present certificates. */
  readonly credentials?: Pick<PeerCredentials, "isRequired" | "isSecret" | "mayJoin"> | undefined;
  readonly audit: Pick<AuditLog, "refused">;
}

/** A call at the peer port. */
export interface PeerCall {
  readonly certificate: X509Certificate | undefined;
  /** The value of the header with the peer secret. */
  readonly secret: unknown;
  /** Without port. */
  readonly address: string;
  /** `package.Service/Method`. */
  readonly operation: string;
}

/** A broker makes these calls before it has the peer secret. `Join` checks other credentials, and `Identify` reveals only ids. */
const operationsWithoutSecret: ReadonlySet<string> = new Set([
  "mon.v1.PeerService/Identify",
  "mon.v1.PeerService/Join",
]);

/** Checks that a call on the peer port comes from the broker that it names. */
export class PeerGate {
  readonly #deps: PeerGateDeps;

  constructor(deps: PeerGateDeps) {
    this.#deps = deps;
  }

  /** Whether a certificate is refused because the broker that it names was removed. */
  isRemoved(certificate: X509Certificate | undefined): boolean {
    return certificateRefusal(certificate, this.#deps.state()) !== undefined;
  }

  /** Why a call is refused before it is read: it lacks the peer secret, or has the certificate of a removed broker. */
  refusalOf({ certificate, secret, address, operation }: PeerCall): string | undefined {
    const { credentials, audit } = this.#deps;
    if (credentials?.isRequired && !credentials.isSecret(secret) && !operationsWithoutSecret.has(operation)) {
      const reason = "the caller does not have the peer secret of this cluster";
      audit.refused({ who: "anonymous", role: undefined, address, operation }, reason);
      return reason;
    }
    const reason = certificateRefusal(certificate, this.#deps.state());
    if (reason === undefined) return undefined;
    const who = `broker:${certifiedNameOf(certificate?.subjectAltName)?.name}`;
    audit.refused({ who, role: "peer", address, operation }, reason);
    return reason;
  }

  /** @throws {ConnectError} PERMISSION_DENIED if the caller's certificate does not name `nodeId` */
  assertCaller(context: HandlerContext, nodeId: string): void {
    const { isSecure } = this.#deps;
    if (!isSecure || namesBroker(context.values.get(certificateKey)?.subjectAltName, nodeId)) return;
    this.#refuse(context, nodeId, `the caller names itself ${nodeId}, and shows another certificate`);
  }

  /**
   * Checks the credentials of a broker that asks to join a cluster without certificates.
   *
   * @param read - reads the state linearizably, because a token may just have been created or revoked
   * @throws {ConnectError} PERMISSION_DENIED; the error of `read`
   */
  async assertMayJoin(
    context: HandlerContext,
    request: JoinRequest,
    read: () => Promise<ClusterState>,
  ): Promise<void> {
    const { credentials } = this.#deps;
    if (credentials === undefined || credentials.isSecret(context.requestHeader.get(peerSecretHeader)))
      return;
    if (credentials.mayJoin(await read(), request, Date.now())) return;
    const reason = `the cluster requires tokens, and ${joinProblemOf(request)}`;
    this.#refuse(context, request.member?.nodeId ?? "", reason);
  }

  /** @throws {ConnectError} PERMISSION_DENIED when it is not the member that it says it is; UNAVAILABLE while that is unknown */
  assertMember(context: HandlerContext, nodeId: string): void {
    this.assertCaller(context, nodeId);
    if (this.#deps.state().members.has(nodeId)) return;
    if (this.#deps.isStateStale?.())
      throw new ConnectError(`this broker does not know yet whether ${nodeId} is a member`, Code.Unavailable);
    this.#refuse(context, nodeId, `${nodeId} is not a member of the cluster`);
  }

  #refuse({ service, method, values }: HandlerContext, nodeId: string, reason: string): never {
    const operation = `${service.typeName}/${method.name}`;
    const address = values.get(addressKey);
    this.#deps.audit.refused({ who: `broker:${nodeId}`, role: "peer", address, operation }, reason);
    throw new ConnectError(reason, Code.PermissionDenied);
  }
}

/** Says why a broker has presented no valid token, and what to do. */
function joinProblemOf({ adminToken, member }: JoinRequest): string {
  const remedy = "start it with --set access.adminTokenFile=<file with an admin token>";
  if (adminToken !== "") return `its access.adminToken is not a valid admin token: ${remedy}`;
  return knownCommandVersion(member?.version ?? "") < safeDefaultsSince
    ? `brokers before 0.6.0 cannot present one: upgrade it, and ${remedy}`
    : `it has no credential: ${remedy}`;
}
