import type { ResolvedServersOptions } from "../options.ts";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection } from "./administration.ts";
import type { ServerFacts } from "./facts.ts";
import { factsOf } from "./inspection.ts";

/**
 * Reads the facts of a primary from the server, and from its sentinels if it has any.
 *
 * @throws {ServerError} if the primary does not respond
 */
export async function readPrimaryFacts(
  address: ServerAddress,
  options: ResolvedServersOptions & Connection,
  now: () => number,
): Promise<ServerFacts> {
  const facts = await ask(address, "server", options, (redis) => factsOf(redis, address, now));
  const { endpoint } = options;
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
