import type { ResolvedServersOptions } from "../options.ts";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection } from "./administration.ts";
import type { ServerFacts } from "./facts.ts";
import { factsOf } from "./inspection.ts";
import { nameOf } from "./server-links.ts";
import { inspectSuccessor, type ProbedKeys } from "./successors.ts";
import type { Shard } from "./topology.ts";

export interface FactsDeps extends ProbedKeys {
  readonly now: () => number;
  /** The current topology. */
  readonly shards: readonly Shard[];
}

/**
 * Reads the facts of a primary from the server, and from its replicas and sentinels if it can fail over.
 *
 * @throws {ServerError} if the primary does not respond
 */
export async function readPrimaryFacts(
  address: ServerAddress,
  options: ResolvedServersOptions & Connection,
  { now, shards, ...keys }: FactsDeps,
): Promise<ServerFacts> {
  const { endpoint } = options;
  const own = await ask(address, "server", options, (redis) => factsOf(redis, address, now));
  if (endpoint.deployment === "standalone" || options.signal?.aborted) return own;
  const { replicas = [], replicaAliases = [] } =
    shards.find(({ primary }) => nameOf(primary) === own.name) ?? {};
  const successors = await Promise.all([
    ...replicas.map((replica) => inspectSuccessor(replica, options, keys)),
    ...replicaAliases.map(async (alias) => ({
      ...(await inspectSuccessor(alias, options, keys)),
      isAlias: true,
    })),
  ]);
  const facts = { ...own, successors };
  if (endpoint.deployment !== "sentinel" || options.signal?.aborted) return facts;
  const checks = endpoint.sentinels.map((sentinel) =>
    ask(sentinel, "sentinel", options, (redis) => redis.call("SENTINEL", "CKQUORUM", endpoint.masterName)),
  );
  return await Promise.any(checks).then(
    () => ({ ...facts, hasSentinelQuorum: true }),
    ({ errors }: AggregateError) => {
      const isCheckRefused = errors.some((error) => /: (?:NOPERM|ERR unknown)/i.test(String(error)));
      return isCheckRefused ? facts : { ...facts, hasSentinelQuorum: false };
    },
  );
}
