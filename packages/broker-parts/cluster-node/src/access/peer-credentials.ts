import { randomBytes, timingSafeEqual } from "node:crypto";
import type { OutgoingHttpHeaders } from "node:http2";
import { parseHostAndPort } from "@mon/base/internal";
import {
  agreedCommandVersion,
  type ClusterCommand,
  type ClusterState,
  findToken,
  isPeerSecretShared,
  readToken,
  safeDefaultsSince,
} from "@mon/cluster";
import { type BrokerConfig, isGuarded, isLoopback } from "@mon/config";
import type { JoinRequest, JoinResponse } from "@mon/proto/internal";
import type { Logger } from "@mon/runtime";
import type { IdentityFile } from "../joining/identity-file.ts";
import { readPeerSecret, writePeerSecret } from "./peer-secret-file.ts";

/** The header in which a broker presents the peer secret. */
export const peerSecretHeader = "mon-peer-secret";

/** What a broker that has joined learns about the peer secret. */
export type PeerSecretGrant = Pick<JoinResponse, "peerSecret" | "isPeerSecretRequired">;

export interface PeerCredentialsDeps {
  readonly config: BrokerConfig;
  readonly identity: IdentityFile;
  readonly logger: Logger;
  /** Called when calls start to need the secret. */
  readonly onRequired: () => void;
}

/**
 * The credentials of a broker whose cluster has no certificates. The leader creates a secret, and each member saves it and
 * confirms that. Once all have it and clients need credentials, the peer port needs the secret. A new broker gets it by joining
 * with an admin token.
 */
export class PeerCredentials {
  readonly #deps: PeerCredentialsDeps;
  #secret: string | undefined;
  /** The secret that is on disk. */
  #saved: string | undefined;
  #hasFailed = false;

  constructor(deps: PeerCredentialsDeps) {
    this.#deps = deps;
    this.#secret = this.#saved = readPeerSecret(deps.config.dataDir);
  }

  /** Whether calls need the secret. */
  get isRequired(): boolean {
    return this.#deps.identity.identity.isPeerSecretRequired === true;
  }

  /** Whether a caller has presented the secret. The comparison takes constant time. */
  isSecret(presented: unknown): boolean {
    if (typeof presented !== "string" || this.#secret === undefined) return false;
    const [given, own] = [Buffer.from(presented), Buffer.from(this.#secret)];
    return given.length === own.length && timingSafeEqual(given, own);
  }

  /** Returns the headers for a call to another broker. */
  headers(): OutgoingHttpHeaders {
    return this.#secret === undefined ? {} : { [peerSecretHeader]: this.#secret };
  }

  /** Returns the token for a join at an address. The connection is not encrypted, so the token never leaves this machine. */
  adminTokenFor(address: string): string {
    return isLoopback(parseHostAndPort(address)?.host ?? "")
      ? (this.#deps.config.access.adminToken ?? "")
      : "";
  }

  /** Whether a broker that has not presented the secret may join. @param state - the result of a linearizable read */
  mayJoin(state: ClusterState, { adminToken, member }: JoinRequest, nowMs: number): boolean {
    if (!this.#isGuarded(state) || this.#isAdmin(state, adminToken, nowMs)) return true;
    // A member repeats its join to report a new address, and may not have received the secret yet.
    const known = state.members.get(member?.nodeId ?? "");
    return !this.isRequired && known !== undefined && known.incarnation === member?.incarnation;
  }

  /** Returns what a broker that was admitted is told. */
  grant(state: ClusterState): PeerSecretGrant {
    return { peerSecret: state.peerSecret?.secret ?? "", isPeerSecretRequired: this.isRequired };
  }

  /** Saves what this broker was told when it joined. */
  accept({ peerSecret, isPeerSecretRequired }: PeerSecretGrant): void {
    if (peerSecret === "") return;
    this.#save(peerSecret);
    if (isPeerSecretRequired) this.#require();
  }

  /** Takes each new state of the cluster. If the disk fails, the secret is used but not confirmed, and the next call tries again. */
  follow(state: ClusterState): void {
    if (state.peerSecret === undefined) return;
    const isDue = !this.isRequired && this.#isGuarded(state) && isPeerSecretShared(state);
    for (const step of [() => this.#save(state.peerSecret!.secret), () => isDue && this.#require()])
      try {
        step();
      } catch (error) {
        if (!this.#hasFailed) this.#deps.logger.warn({ err: error }, "cannot save the peer secret");
        this.#hasFailed = true;
      }
  }

  /** Returns the command that this broker has to propose so that all members get the secret, if any. */
  nextCommand(state: ClusterState, isLeader: boolean, atMs: number): ClusterCommand | undefined {
    const { nodeId } = this.#deps.config;
    const { peerSecret } = state;
    if (peerSecret === undefined) {
      if (!isLeader || agreedCommandVersion(state) < safeDefaultsSince) return undefined;
      return { kind: "createPeerSecret", secret: randomBytes(32).toString("hex"), atMs };
    }
    const isDue = peerSecret.pending.includes(nodeId) && peerSecret.secret === this.#saved;
    return isDue ? { kind: "savedPeerSecret", nodeId, atMs } : undefined;
  }

  #isGuarded(state: ClusterState): boolean {
    return state.isGuarded || isGuarded(this.#deps.config);
  }

  #isAdmin({ tokens }: ClusterState, token: string, nowMs: number): boolean {
    const own = readToken("mon", this.#deps.config.access.adminToken ?? "");
    if (own !== undefined && findToken("mon", token, new Map([[own.id, own]])) !== undefined) return true;
    const {
      role,
      userHeader,
      expiresAtMs = Number.POSITIVE_INFINITY,
    } = findToken("mon", token, tokens)?.record ?? {};
    // The token of a sign-in proxy cannot create other credentials.
    return role === "admin" && userHeader === undefined && nowMs < expiresAtMs;
  }

  #save(secret: string): void {
    this.#secret = secret;
    if (secret === this.#saved) return;
    writePeerSecret(this.#deps.config.dataDir, secret);
    this.#saved = secret;
  }

  #require(): void {
    if (this.isRequired) return;
    this.#deps.onRequired();
    this.#deps.identity.update({ isPeerSecretRequired: true });
  }
}
