import { BADNAME, NODATA, NOTFOUND, Resolver } from "node:dns/promises";
import { addAbortListener } from "node:events";
import type { ResolvConf } from "./resolv-conf.ts";

/**
 * Asks the name servers in turn, until one knows the records or knows that there are none. It uses no thread.
 *
 * Each query has a resolver of its own. A shared one would give up at the first server that responds with SERVFAIL, and would shorten
 * its timeout after some quick responses, so that a slow zone fails.
 *
 * @returns the records, or undefined if the name does not exist
 * @throws the last server's failure, or the signal's reason
 */
export async function queryNameServers<Item>(
  { servers, timeoutMs, attempts }: ResolvConf,
  signal: AbortSignal,
  query: (resolver: Resolver) => Promise<Item[]>,
): Promise<Item[] | undefined> {
  let failure: unknown;
  for (let turn = 0; turn < attempts * Math.max(servers.length, 1) && !signal.aborted; turn++) {
    const server = servers[turn % servers.length];
    const resolver = new Resolver({ timeout: timeoutMs, maxTimeout: timeoutMs, tries: 1 });
    const listener = addAbortListener(signal, () => resolver.cancel());
    try {
      // `setServers` drops the interface of a link-local address. Without the call, the resolver uses the system's servers.
      if (server !== undefined && !server.includes("%")) resolver.setServers([server]);
      return await query(resolver);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === NODATA) return [];
      if (code === NOTFOUND || code === BADNAME) return undefined;
      failure = error;
    } finally {
      listener[Symbol.dispose]();
    }
  }
  throw signal.reason ?? failure;
}
