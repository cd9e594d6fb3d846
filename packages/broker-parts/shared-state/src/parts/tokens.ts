import { Code, ConnectError } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
import {
  addToken,
  ClusterFsm,
  type CommandOf,
  encodeCommand,
  revokeToken,
  type TokenState,
} from "@mon/cluster";
import { z } from "zod";
import type { Collection, SharedPart } from "../part.ts";

/** A change of the tokens. */
export type TokenCommand = CommandOf<"addToken"> | CommandOf<"revokeToken">;

/** Format 2 has the token of a proxy. Earlier releases refuse it, because they would accept that token without a user. */
const formats = [1, 2] as const;

/** The schema is lazy, because most brokers have no such file. */
const documentSchema = z.lazy(() =>
  z.object({
    format: z.literal(formats),
    tokens: z.array(
      z.object({
        id: z.string().regex(/^[0-9a-f]{16}$/),
        secretHash: z.string().regex(/^[0-9a-f]{64}$/),
        role: z.enum(["agent", "reader", "admin", "metrics"]),
        isOperator: z.literal(true).optional(),
        userHeader: z.string().optional(),
        hostPattern: z.string(),
        expiresAtMs: z.number().int().optional(),
        createdAtMs: z.number().int(),
        note: z.string(),
      }),
    ),
  }),
);

const tokens: Collection<TokenState, TokenCommand> = {
  name: "tokens",
  // Restored tokens turn authentication on, and some may have been revoked since the backup.
  restoredWith: "tokens",
  save: (state) => (state.tokens.size > 0 ? encode(state) : undefined),
  additions(saved, state, { nowMs, origin }) {
    const isRestore = origin === undefined;
    // Expired tokens are adopted, so that the new cluster requires tokens as its first broker did.
    const missing = [...decode(saved).tokens].filter(
      ([id, { expiresAtMs = Infinity }]) => !state.tokens.has(id) && (!isRestore || expiresAtMs > nowMs),
    );
    // An admin's token goes first, so that an interrupted restore cannot lock everybody out.
    missing.sort(([, a], [, b]) => Number(b.role === "admin") - Number(a.role === "admin"));
    if (isRestore && !state.isGuarded && missing.length > 0 && missing[0]![1].role !== "admin") {
      const reason = "the backup has no valid admin token: create one, and restore its tokens again";
      throw new ConnectError(reason, Code.FailedPrecondition);
    }
    return missing.map(([id, { createdAtMs, ...token }]) => ({
      items: [id],
      command: { kind: "addToken", id, ...token, atMs: createdAtMs },
    }));
  },
};

/** The access tokens. The first one creates the file, and callers need a token for as long as the file exists. */
export const tokensPart: SharedPart<ClusterFsm, TokenState, TokenCommand> = {
  number: 0,
  since: 1,
  create: () => new ClusterFsm(),
  encode: encodeCommand,
  stateOf: ({ state }) => state,
  apply: (state, command) =>
    command.kind === "addToken" ? addToken(state, command) : revokeToken(state, command),
  file: { name: "tokens.json", essential: "all tokens", encode: (state) => [`${encode(state)}\n`], decode },
  collections: [tokens],
  onJoin: "ignore",
};

function encode(state: TokenState): string {
  const format = [...state.tokens.values()].some(({ userHeader }) => userHeader !== undefined) ? 2 : 1;
  return JSON.stringify({ format, tokens: Array.from(state.tokens, ([id, token]) => ({ id, ...token })) });
}

function decode(text: string): TokenState {
  const { data, error } = documentSchema.safeParse(JSON.parse(text));
  if (error !== undefined)
    throw new InvalidInputError(`${error.issues[0]!.path.join(".")}: ${error.issues[0]!.message}`);
  const entries = data.tokens.map(({ id, ...token }) => [id, token] as const);
  return { isGuarded: true, tokens: new Map(entries), joinTokens: new Map() };
}
