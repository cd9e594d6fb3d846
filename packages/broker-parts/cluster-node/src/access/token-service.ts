import { randomBytes } from "node:crypto";
import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import {
  type AccessToken,
  createToken,
  everyHost,
  type JoinToken,
  roleNameOf,
  type TokenState,
  tokenIdBytes,
  tokenSecretBytes,
} from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { AccessRole, type AdminService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import { answered, type OpenPart, type TokenCommand } from "@mon/shared-state";
import type { ClusterMember } from "../cluster-member.ts";
import { memberOf } from "../members/cluster-service.ts";
import type { Enrolment } from "./enrolment.ts";

/** The methods of `mon.v1.AdminService` that are about tokens. */
type TokenService = Pick<
  ServiceImpl<typeof AdminService>,
  "createToken" | "listTokens" | "revokeToken" | "createJoinToken"
>;

export interface TokenServiceDeps {
  /** Undefined for a standalone broker. */
  readonly cluster: ClusterMember | undefined;
  readonly tokenStore: Pick<OpenPart<TokenState, TokenCommand>, "state" | "catchUp" | "propose">;
  /** Returns when this broker last accepted a token, in milliseconds since the Unix epoch. */
  readonly lastUseOf: (tokenId: string) => number | undefined;
  /** Whether callers need no token, because there is none yet. */
  readonly isOpen: () => boolean;
  readonly enrolment: Pick<Enrolment, "findSigner">;
  /** Read for each new token. */
  readonly lifetimes: () => Pick<BrokerConfig["access"], "tokenLifetimeMs" | "joinTokenLifetimeMs">;
  readonly now: () => number;
}

const roles: Readonly<Record<number, AccessToken["role"]>> = {
  [AccessRole.AGENT]: "agent",
  [AccessRole.READER]: "reader",
  [AccessRole.OPERATOR]: "reader",
  [AccessRole.ADMIN]: "admin",
  [AccessRole.METRICS]: "metrics",
};

const roleMessages: Readonly<Record<AccessToken["role"] | "operator", AccessRole>> = {
  agent: AccessRole.AGENT,
  reader: AccessRole.READER,
  operator: AccessRole.OPERATOR,
  admin: AccessRole.ADMIN,
  metrics: AccessRole.METRICS,
};

/** How long a join token is valid at most; milliseconds. */
const joinTtlMsMax = 7 * 86_400_000;
/** The maximum lifetime of an expiring token, in milliseconds: a century. */
const ttlMsMax = 36_500 * 86_400_000;
const noteLengthMax = 200;

/** Creates the service that manages access tokens and join tokens. */
export function createTokenService({
  cluster,
  tokenStore,
  lastUseOf,
  isOpen,
  enrolment,
  lifetimes,
  now,
}: TokenServiceDeps): TokenService {
  return {
    async createToken({ role: wanted, hostPattern, ttlMs, note, userHeader }, { values }) {
      values.get(connectionKey).caller?.assertMayCreateTokens();
      const role = roles[wanted];
      if (role === undefined) {
        throw new ConnectError(
          `role: expected agent, reader, operator, admin or metrics, got ${wanted}`,
          Code.InvalidArgument,
        );
      }
      if (note.length > noteLengthMax) {
        const reason = `note: expected at most ${noteLengthMax} characters, got ${note.length}`;
        throw new ConnectError(reason, Code.InvalidArgument);
      }
      const proxy = userHeader === "" ? undefined : { userHeader: checkedUserHeader(userHeader, role) };
      const tokens = tokenStore;
      if (isOpen() && (role !== "admin" || proxy !== undefined)) {
        throw new ConnectError(
          "the first token has to be an admin's: from then on callers need a token",
          Code.FailedPrecondition,
        );
      }
      const atMs = now();
      const { tokenLifetimeMs } = lifetimes();
      const lifetimeMs = boundedTtl(ttlMs, tokenLifetimeMs || ttlMsMax) || tokenLifetimeMs;
      const ends = lifetimeMs === 0 ? {} : { expiresAtMs: atMs + lifetimeMs };
      const { text, id, secretHash } = createToken("mon", randomBytes(tokenIdBytes + tokenSecretBytes));
      const flag = wanted === AccessRole.OPERATOR && ({ isOperator: true } as const);
      const grant = { role, ...flag, ...proxy, hostPattern: hostPattern || everyHost, note, ...ends };
      values.get(connectionKey).caller?.describe({ id, ...grant });
      await answered(() => tokens.propose({ kind: "addToken", id, secretHash, ...grant, atMs }));
      return { token: text, info: tokenMessage(id, { secretHash, ...grant, createdAtMs: atMs }) };
    },

    async listTokens() {
      await answered(() => tokenStore.catchUp());
      const { tokens, joinTokens } = tokenStore.state;
      return {
        tokens: sorted(tokens).map(([id, token]) => ({
          ...tokenMessage(id, token),
          lastUsedAtMs: BigInt(lastUseOf(id) ?? 0),
        })),
        joinTokens: sorted(joinTokens)
          .filter(([, { expiresAtMs }]) => expiresAtMs > now())
          .map(([id, token]) => joinTokenMessage(id, token)),
      };
    },

    async revokeToken({ id }, { values }) {
      // A whole token, given by mistake for its id, must not reach the log or the response.
      if (id.startsWith("mon")) {
        const reason = "id: expected the 16 digits between the underscores of a token, got a whole token";
        throw new ConnectError(reason, Code.InvalidArgument);
      }
      values.get(connectionKey).caller?.describe({ id });
      await answered(() => tokenStore.propose({ kind: "revokeToken", id, atMs: now() }));
      return {};
    },

    async createJoinToken({ nodeId, ttlMs }, { values }) {
      values.get(connectionKey).caller?.assertMayCreateTokens();
      const node = memberOf(cluster);
      const { certificate: authority, agentAddress } = await enrolment.findSigner();
      const atMs = now();
      const expiresAtMs = atMs + (boundedTtl(ttlMs, joinTtlMsMax) || lifetimes().joinTokenLifetimeMs);
      const { text, id, secretHash } = createToken("monjoin", randomBytes(tokenIdBytes + tokenSecretBytes));
      const token = { secretHash, nodeId, expiresAtMs };
      await answered(() => node.consensus.propose({ kind: "addJoinToken", id, ...token, atMs }));
      return { token: text, info: joinTokenMessage(id, token), authority, agentAddress };
    },
  };
}

/** Browsers and proxies set these headers for other purposes. */
const reservedHeader =
  /^(?:authorization|cookie|host|origin|referer|user-agent|mon-session|(?:accept|content|connect|grpc|sec)(?:-.*|ion)?)$/;

/** @returns the name in lower case */
function checkedUserHeader(header: string, role: AccessToken["role"]): string {
  if (role !== "reader" && role !== "admin")
    throw new ConnectError(
      `user_header: expected the role reader, operator or admin, got ${role}`,
      Code.InvalidArgument,
    );
  if (/^[\w-]{1,64}$/.test(header) && !reservedHeader.test(header.toLowerCase())) return header.toLowerCase();
  const got = JSON.stringify(header.slice(0, 64));
  throw new ConnectError(
    `user_header: expected a header of its own, such as X-Forwarded-User, got ${got}`,
    Code.InvalidArgument,
  );
}

function boundedTtl(ttlMs: bigint, maxMs: number): number {
  if (ttlMs <= BigInt(maxMs)) return Number(ttlMs);
  throw new ConnectError(`ttl_ms: expected at most ${maxMs}, got ${ttlMs}`, Code.InvalidArgument);
}

function sorted<Token>(tokens: ReadonlyMap<string, Token>): [string, Token][] {
  return [...tokens].sort(([a], [b]) => (a < b ? -1 : 1));
}

function tokenMessage(id: string, token: AccessToken) {
  const { hostPattern, expiresAtMs = 0, createdAtMs, note, userHeader = "" } = token;
  return {
    id,
    role: roleMessages[roleNameOf(token)],
    hostPattern,
    expiresAtMs: BigInt(expiresAtMs),
    createdAtMs: BigInt(createdAtMs),
    note,
    userHeader,
  };
}

function joinTokenMessage(id: string, { nodeId, expiresAtMs }: JoinToken) {
  return { id, nodeId, expiresAtMs: BigInt(expiresAtMs) };
}
