import { Code, ConnectError } from "@connectrpc/connect";
import { type Authority, provesPossession } from "@mon/certificates";
import {
  type ClusterState,
  findToken,
  GuessLimiter,
  type Member,
  type RemovedBroker,
  removalOf,
  uriOf,
} from "@mon/cluster";
import { EnrollPeerService, type EnrollRequest, type EnrollResponse } from "@mon/proto";
import type { AuditLog } from "@mon/rpc";
import { answered } from "../agreement/answered.ts";
import type { ClusterNode } from "../cluster-node.ts";
import { memberOf } from "../members/cluster-service.ts";

/** What enrolment works with. */
export interface EnrolmentDeps {
  /** Undefined for a broker that is alone, which certifies no others. */
  readonly cluster: ClusterNode | undefined;
  /** Undefined where this broker does not have the authority's key. */
  readonly authority: Authority | undefined;
  readonly audit: AuditLog;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
}

/** A broker that has the authority's key. */
export interface Signer {
  readonly nodeId: string;
  /** Its gRPC port for agents and `monctl`, host:port. */
  readonly agentAddress: string;
  /** The authority's certificate, PEM. */
  readonly certificate: string;
}

/** What a machine gets. */
type Certified = Pick<EnrollResponse, "certificate" | "authority" | "peers">;

/** How long the certificate of a broker holds, in milliseconds: a year. */
const validityMs = 365 * 86_400_000;
const hostsMax = 16;
const operation = "mon.v1.EnrollService/Enroll";
/** How long another broker may take to say whether it signs, and to sign; milliseconds. */
const findTimeoutMs = 2_000;
const signTimeoutMs = 10_000;

/**
 * Gives new brokers their certificates. A broker with the authority's key signs them; any other has one with the key sign, so that
 * a machine can ask any broker. Both check the join token: the first, so that callers without one do not reach the others;
 * the second, so that no broker gets the certificate of another by itself.
 */
export class Enrolment {
  readonly #deps: EnrolmentDeps;
  readonly #guesses = new GuessLimiter();

  constructor(deps: EnrolmentDeps) {
    this.#deps = deps;
  }

  /** The certificate of the authority that this broker signs with, PEM; undefined where it signs nothing. */
  get ownAuthority(): string | undefined {
    return this.#deps.authority?.certificate;
  }

  /** This broker if it signs, or else the first by id that does. @throws {ConnectError} FAILED_PRECONDITION when none answers */
  async findSigner(): Promise<Signer> {
    const node = memberOf(this.#deps.cluster);
    const { members } = node.state;
    const others = [...members.values()].filter(isThere).map(({ nodeId }) => nodeId);
    const asked =
      this.ownAuthority === undefined ? others.filter((id) => id !== node.nodeId).sort() : [node.nodeId];
    const answers = await Promise.all(
      asked.map(async (nodeId) => ({ nodeId, certificate: await this.#authorityOf(nodeId) })),
    );
    for (const { nodeId, certificate } of answers)
      if (certificate) return { nodeId, certificate, agentAddress: members.get(nodeId)?.agentAddress ?? "" };
    const silent = answers.filter(({ certificate }) => certificate === undefined).map(({ nodeId }) => nodeId);
    const unknown = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    throw new ConnectError(
      `no broker has the authority's key${unknown}: set cluster.tls.caKeyFile on one of them, or run monctl tls issue broker ` +
        "where ca.key is",
      Code.FailedPrecondition,
    );
  }

  /**
   * Gives a machine that asks this broker a certificate, here or from another broker.
   *
   * @param address - where the machine is, without port
   * @throws {ConnectError} as `mon.v1.EnrollService` says
   */
  async enrol(request: EnrollRequest, address: string): Promise<Certified> {
    const tokenId = await this.#entitled(request, address);
    const { authority } = this.#deps;
    if (authority !== undefined) return await this.#sign(authority, request, { tokenId, address });
    const node = memberOf(this.#deps.cluster);
    const signer = node.peer((await this.findSigner()).nodeId).client(EnrollPeerService);
    const asked = { nodeId: node.nodeId, address, request };
    const { response } = await signer
      .enrollFor(asked, { timeoutMs: signTimeoutMs })
      .catch((error: unknown) => {
        // Without the headers of that answer, which are not this one's.
        const { rawMessage, code } = ConnectError.from(error);
        throw new ConnectError(rawMessage, code);
      });
    return response!;
  }

  /** Signs for a machine that has asked another broker. @throws {ConnectError} as {@link enrol} */
  async enrolHere(request: EnrollRequest, address: string): Promise<Certified> {
    const { authority } = this.#deps;
    if (authority === undefined)
      throw new ConnectError("this broker does not have the authority's key", Code.FailedPrecondition);
    const tokenId = await this.#entitled(request, address);
    return await this.#sign(authority, request, { tokenId, address });
  }

  /** The authority of a broker, empty for none; undefined when it does not answer. */
  async #authorityOf(nodeId: string): Promise<string | undefined> {
    const node = memberOf(this.#deps.cluster);
    if (nodeId === node.nodeId) return this.ownAuthority;
    try {
      const answer = await node
        .peer(nodeId)
        .client(EnrollPeerService)
        .getAuthority({ nodeId: node.nodeId }, { timeoutMs: findTimeoutMs });
      return answer.certificate;
    } catch {
      return undefined;
    }
  }

  /**
   * The id of the join token that a machine shows.
   *
   * @throws {ConnectError} when it is none for the broker that it names, or the machine does not have the key that it names
   */
  async #entitled(request: EnrollRequest, address: string): Promise<string> {
    const { joinToken, nodeId, hosts, publicKey, proof } = request;
    const node = memberOf(this.#deps.cluster);
    if (hosts.length === 0 || hosts.length > hostsMax)
      throw new ConnectError(`hosts: expected 1 to ${hostsMax}, got ${hosts.length}`, Code.InvalidArgument);
    const nowMs = this.#deps.now();
    const usable = ({ joinTokens }: ClusterState): string | undefined => {
      const found = findToken("monjoin", joinToken, joinTokens);
      return found?.record.nodeId === nodeId && found.record.expiresAtMs > nowMs ? found.id : undefined;
    };
    let tokenId = usable(node.state);
    if (tokenId === undefined) {
      const isTooMany = this.#guesses.judge(address, nowMs) > 0;
      // Another broker may have just created the token, and this one does not know it yet.
      tokenId = isTooMany ? undefined : usable(await answered(() => node.read()));
      if (tokenId === undefined) throw this.#unusable(nodeId, address, isTooMany);
    }
    if (!provesPossession(publicKey, `mon enroll\n${joinToken}`, proof))
      throw new ConnectError("proof: it does not match the public key", Code.InvalidArgument);
    return tokenId;
  }

  async #sign(
    authority: Authority,
    { nodeId, hosts, publicKey }: EnrollRequest,
    { tokenId: id, address }: { readonly tokenId: string; readonly address: string },
  ): Promise<Certified> {
    const node = memberOf(this.#deps.cluster);
    const nowMs = this.#deps.now();
    // Signed before the token is used up: a certificate that cannot be signed costs none. It is not sent before.
    const certificate = issued(authority, {
      publicKey,
      nodeId,
      hosts,
      nowMs,
      removal: removalOf(node.state, nodeId),
    });
    const use = () => node.propose({ kind: "useJoinToken", id, nodeId, atMs: nowMs });
    const { members } = await answered(use).catch((error: unknown) => {
      // Another machine was quicker.
      throw ConnectError.from(error).code === Code.NotFound ? this.#unusable(nodeId, address, false) : error;
    });
    const who = { who: `join-token:${id}`, role: undefined, address, operation };
    this.#deps.audit.acted(who, `certified ${nodeId}`);
    return {
      certificate: `${certificate}${authority.certificate}`,
      authority: authority.certificate,
      peers: [...members.values()].filter(isThere).map(({ peerAddress }) => peerAddress),
    };
  }

  #unusable(nodeId: string, address: string, isTooMany: boolean): ConnectError {
    const unusable = `the join token for ${nodeId} is unknown, was used or has expired: make another with monctl token join ${nodeId}`;
    const reason = isTooMany ? `${unusable}; too many wrong tokens came from this address` : unusable;
    this.#deps.audit.refused({ who: "anonymous", role: undefined, address, operation }, reason);
    return new ConnectError(reason, isTooMany ? Code.ResourceExhausted : Code.Unauthenticated);
  }
}

interface Subject extends Pick<EnrollRequest, "publicKey" | "nodeId" | "hosts"> {
  readonly nowMs: number;
  readonly removal: RemovedBroker | undefined;
}

/** @throws {ConnectError} INVALID_ARGUMENT for a key or host that is none */
function issued(authority: Authority, { publicKey, nodeId, hosts, nowMs, removal }: Subject): string {
  // Those of before a removal are refused: this one begins in the second after it.
  const notBeforeMs = removal && removal.atMs + 1_000;
  try {
    const uri = uriOf({ role: "peer", name: nodeId });
    return authority.issue({ publicKey, name: nodeId, uri, hosts, validityMs, notBeforeMs, nowMs });
  } catch (error) {
    if (error instanceof RangeError) throw new ConnectError(error.message, Code.InvalidArgument);
    throw error;
  }
}

function isThere({ state }: Member): boolean {
  return state !== "left";
}
