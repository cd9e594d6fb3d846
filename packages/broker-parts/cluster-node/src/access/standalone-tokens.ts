import { readFileSync } from "node:fs";
import { join } from "node:path";
import { addToken, type CommandOf, revokeToken, type TokenState } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { makeDataDirectory, writeDurably } from "@mon/runtime";
import { z } from "zod";

/** A change of the tokens. */
export type TokenCommand = CommandOf<"addToken"> | CommandOf<"revokeToken">;

const format = 1;

/** The content of the file. It is lazy, because most brokers have no such file. */
const documentSchema = z.lazy(() =>
  z.object({
    format: z.literal(format),
    tokens: z.array(
      z.object({
        id: z.string().regex(/^[0-9a-f]{16}$/),
        secretHash: z.string().regex(/^[0-9a-f]{64}$/),
        role: z.enum(["agent", "reader", "admin", "metrics"]),
        isOperator: z.literal(true).optional(),
        hostPattern: z.string(),
        expiresAtMs: z.number().int().optional(),
        createdAtMs: z.number().int(),
        note: z.string(),
      }),
    ),
  }),
);

const noTokens: TokenState = { tokens: new Map(), joinTokens: new Map(), isGuarded: false };

/**
 * The tokens of a broker that is in no cluster, in `tokens.json` in its data directory. The first token creates the file, and callers
 * need a token for as long as the file exists.
 */
export class StandaloneTokens {
  /** Undefined with a store in memory, which has no directory. */
  readonly #dataDir: string | undefined;
  #state: TokenState;

  private constructor(dataDir: string | undefined) {
    this.#dataDir = dataDir;
    this.#state = dataDir === undefined ? noTokens : read(fileIn(dataDir));
  }

  /** @throws {Error} with a `path` when the file exists and cannot be read */
  static open({ dataDir, store }: Pick<BrokerConfig, "dataDir" | "store">): StandaloneTokens {
    return new StandaloneTokens(store.kind === "memory" ? undefined : dataDir);
  }

  get state(): TokenState {
    return this.#state;
  }

  /** Applies a change once it is on disk. @throws {ClusterRefusal} as a cluster does; the error of the file system */
  apply(command: TokenCommand): void {
    this.#save(
      command.kind === "addToken" ? addToken(this.#state, command) : revokeToken(this.#state, command),
    );
  }

  #save(state: TokenState): void {
    if (this.#dataDir !== undefined) {
      makeDataDirectory(this.#dataDir);
      writeDurably(fileIn(this.#dataDir), `${encodeTokens(state)}\n`);
    }
    this.#state = state;
  }
}

function fileIn(dataDir: string): string {
  return join(dataDir, "tokens.json");
}

/** Returns the content of the file. */
export function encodeTokens({ tokens }: TokenState): string {
  return JSON.stringify({ format, tokens: Array.from(tokens, ([id, token]) => ({ id, ...token })) });
}

/** @throws {SyntaxError | RangeError} for text that is not the content of such a file */
export function decodeTokens(text: string): TokenState {
  const { data, error } = documentSchema.safeParse(JSON.parse(text));
  if (error !== undefined)
    throw new RangeError(`${error.issues[0]!.path.join(".")}: ${error.issues[0]!.message}`);
  return {
    ...noTokens,
    isGuarded: true,
    tokens: new Map(data.tokens.map(({ id, ...token }) => [id, token])),
  };
}

function read(path: string): TokenState {
  try {
    return decodeTokens(readFileSync(path, "utf8"));
  } catch (cause) {
    // A problem with the directory itself is reported when the store opens.
    if (["ENOENT", "ENOTDIR"].includes(Object(cause).code)) return noTokens;
    const reason = `cannot read ${path}: ${Object(cause).message}; restore it, or remove it to drop all tokens`;
    throw Object.assign(new Error(reason, { cause }), { path });
  }
}
