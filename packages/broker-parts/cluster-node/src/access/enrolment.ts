import { Code, ConnectError } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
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
import type { EnrollRequest, EnrollResponse } from "@mon/proto";
import { EnrollPeerService } from "@mon/proto/internal";
import type { AuditLog } from "@mon/rpc";
import { callPeers, peersOf } from "@mon/rpc";
import { answered } from "@mon/shared-state";
import type { ClusterMember } from "../cluster-member.ts";
import { memberOf } from "../members/cluster-service.ts";

export interface EnrolmentDeps {
  /** Undefined for a standalone broker, which issues no certificates. */
  readonly cluster: ClusterMember | undefined;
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

/** The response to a successful enrolment. */
type Certified = Pick<EnrollResponse, "certificate" | "authority" | "peers">;

/** The validity of a broker's certificate, in milliseconds: one year. */
const validityMs = 365 * 86_400_000;
const hostsMax = 16;
const operation = "mon.v1.EnrollService/Enroll";
/** The timeouts for asking another broker whether it can sign, and for the signing, in milliseconds. */
const findTimeoutMs = 2_000;
const signTimeoutMs = 10_000;

/**
 * Issues certificates to new brokers. A broker with the authority's key signs them, and any other forwards the request to one
 * that has it, so a new machine can ask any broker. Both check the join token. The first check keeps callers without a token away
 * from the signer, and the second keeps a member from obtaining another broker's certificate on its own.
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

  /**
   * Returns this broker if it can sign, and otherwise the first by id that can. @throws {ConnectError} FAILED_PRECONDITION if
   * there is none
   */
  async findSigner(): Promise<Signer> {
    const { signers, silent } = await this.#survey(this.ownAuthority === undefined);
    if (signers[0] !== undefined) return signers[0];
    const unknown = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    throw new ConnectError(
      `no broker has the authority's key${unknown}: set cluster.tls.caKeyFile on one of them, or run monctl tls issue broker ` +
        "where ca.key is",
      Code.FailedPrecondition,
    );
  }

  /** Returns the members that can sign, and those that did not respond. */
  async listSigners(): Promise<{ nodeIds: string[]; silentNodeIds: string[] }> {
    const { signers, silent } = await this.#survey(true);
    const { members } = memberOf(this.#deps.cluster).state;
    const nodeIds = signers.map(({ nodeId }) => nodeId).filter((id) => members.get(id)?.state !== "left");
    return { nodeIds: nodeIds.sort(), silentNodeIds: silent };
  }

  /**
   * Issues a certificate to a machine, locally or through a broker that can sign.
   *
   * @param address - where the machine is, without port
   * @throws {ConnectError} as `mon.v1.EnrollService` says
   */
  async enrol(request: EnrollRequest, address: string): Promise<Certified> {
    const tokenId = await this.#validate(request, address);
    const { authority } = this.#deps;
    if (authority !== undefined) return await this.#sign(authority, request, { tokenId, address });
    const node = memberOf(this.#deps.cluster);
    const signer = node.peers.peer((await this.findSigner()).nodeId).client(EnrollPeerService);
    const asked = { nodeId: node.nodeId, address, request };
    const { response } = await signer
      .enrollFor(asked, { timeoutMs: signTimeoutMs })
      .catch((error: unknown) => {
        // The error is rebuilt so that the headers of the signer's response are not passed on to the caller.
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
    const tokenId = await this.#validate(request, address);
    return await this.#sign(authority, request, { tokenId, address });
  }

  /** Returns the brokers that can sign, this one first and the others by id, and the ids of those that did not respond. */
  async #survey(asksOthers: boolean): Promise<{ signers: Signer[]; silent: string[] }> {
    const node = memberOf(this.#deps.cluster);
    const peers = peersOf(node.peers, EnrollPeerService);
    const call = { ids: asksOthers ? peers.others() : [], timeoutMs: findTimeoutMs };
    const { responses, failures } = await callPeers(
      peers,
      call,
      async (peer, { nodeId, peerId, options }) => ({
        nodeId: peerId,
        certificate: (await peer.getAuthority({ nodeId }, options)).certificate,
      }),
    );
    const signers = [{ nodeId: node.nodeId, certificate: this.ownAuthority ?? "" }, ...responses]
      .filter(({ certificate }) => certificate !== "")
      .map((each) => ({ ...each, agentAddress: node.state.members.get(each.nodeId)?.agentAddress ?? "" }));
    return { signers, silent: failures.map(({ peerId }) => peerId) };
  }

  /**
   * Validates an enrolment request, and returns the id of its join token.
   *
   * @throws {ConnectError} if the token is not valid for the node id, or the proof does not match the public key
   */
  async #validate(request: EnrollRequest, address: string): Promise<string> {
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
      tokenId = isTooMany ? undefined : usable(await answered(() => node.consensus.read()));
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
    // Signing comes first, so that a failure does not consume the token. The certificate is sent only after the token is
    // consumed.
    const certificate = issued(authority, {
      publicKey,
      nodeId,
      hosts,
      nowMs,
      removal: removalOf(node.state, nodeId),
    });
    const use = () => node.consensus.propose({ kind: "useJoinToken", id, nodeId, atMs: nowMs });
    const { members } = await answered(use).catch((error: unknown) => {
      // Another machine used the token first.
      throw ConnectError.from(error).code === Code.NotFound ? this.#unusable(nodeId, address, false) : error;
    });
    const who = { who: `join-token:${id}`, role: undefined, address, operation };
    this.#deps.audit.acted(who, `certified ${nodeId}`);
    return {
      certificate: `${certificate}${authority.certificate}`,
      authority: authority.certificate,
      peers: [...members.values()].filter(hasNotLeft).map(({ peerAddress }) => peerAddress),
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

/** Issues the certificate. @throws {ConnectError} INVALID_ARGUMENT for an invalid key or host */
function issued(authority: Authority, { publicKey, nodeId, hosts, nowMs, removal }: Subject): string {
  // Certificates from before a removal are refused, so this one becomes valid one second after the removal.
  const notBeforeMs = removal && removal.atMs + 1_000;
  try {
    const uri = uriOf({ role: "peer", name: nodeId });
    return authority.issue({ publicKey, name: nodeId, uri, hosts, validityMs, notBeforeMs, nowMs });
  } catch (error) {
    if (error instanceof InvalidInputError) throw new ConnectError(error.message, Code.InvalidArgument);
    throw error;
  }
}

function hasNotLeft({ state }: Member): boolean {
  return state !== "left";
}
