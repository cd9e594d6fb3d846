import type { X509Certificate } from "node:crypto";
import { Code, ConnectError, type HandlerContext } from "@connectrpc/connect";
import { type ClusterState, certifiedNameOf } from "@mon/cluster";
import type { AuditLog } from "@mon/rpc";
import { addressKey, certificateKey } from "./call-context.ts";
import { certificateRefusal, namesBroker } from "./peer-tls.ts";

export interface PeerGateDeps {
  readonly state: () => ClusterState;
  /** Whether the state may lack members, as it does after a start. Default: never. */
  readonly isStateStale?: () => boolean;
  /** Whether callers must present certificates. */
  readonly isSecure: boolean;
  readonly audit: Pick<AuditLog, "refused">;
}

/** A call at the peer port. */
export interface PeerCall {
  readonly certificate: X509Certificate | undefined;
  /** Without port. */
  readonly address: string;
  /** `package.Service/Method`. */
  readonly operation: string;
}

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

  /** Why a call is refused before it is read: its certificate is that of a removed broker. Undefined when it is not. */
  refusalOf({ certificate, address, operation }: PeerCall): string | undefined {
    const reason = certificateRefusal(certificate, this.#deps.state());
    if (reason === undefined) return undefined;
    const who = `broker:${certifiedNameOf(certificate?.subjectAltName)?.name}`;
    this.#deps.audit.refused({ who, role: "peer", address, operation }, reason);
    return reason;
  }

  /** @throws {ConnectError} PERMISSION_DENIED if the caller's certificate does not name `nodeId` */
  assertCaller(context: HandlerContext, nodeId: string): void {
    const { isSecure } = this.#deps;
    if (!isSecure || namesBroker(context.values.get(certificateKey)?.subjectAltName, nodeId)) return;
    this.#refuse(context, nodeId, `the caller names itself ${nodeId}, and shows another certificate`);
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
