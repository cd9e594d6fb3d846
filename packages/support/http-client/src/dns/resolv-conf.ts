import { hostname } from "node:os";
import { systemFile, wordsByLine } from "./system-file.ts";

/** The settings of resolv.conf(5). Node's resolver does not apply search domains by itself. */
export interface ResolvConf {
  readonly servers: readonly string[];
  readonly searchDomains: readonly string[];
  readonly ndots: number;
  /** How long one server may take for one query. */
  readonly timeoutMs: number;
  /** How often each server is asked. */
  readonly attempts: number;
}

/** Returns a function that gives the current settings of a resolv.conf. */
export function resolvConfReader(path: string): () => ResolvConf {
  return systemFile(path, parseResolvConf);
}

/** Returns the names to query for a name, in order. */
export function searchNames(name: string, { searchDomains, ndots }: ResolvConf): string[] {
  if (name.endsWith(".")) return [name];
  const qualified = searchDomains.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...qualified] : [...qualified, name];
}

function parseResolvConf(text: string): ResolvConf {
  const { LOCALDOMAIN, RES_OPTIONS = "" } = process.env;
  const overrides = `options ${RES_OPTIONS}\n${LOCALDOMAIN === undefined ? "" : `search ${LOCALDOMAIN}`}`;
  const servers: string[] = [];
  const options = new Map<string, number>();
  // The default is the domain of this machine's name.
  let searchDomains = /\.(.+)/.exec(hostname())?.slice(1) ?? [];
  for (const [keyword, ...values] of wordsByLine(`${text}\n${overrides}`)) {
    if (keyword === "nameserver") servers.push(...values.slice(0, 1));
    else if (keyword === "search" || keyword === "domain")
      searchDomains = values.filter((domain) => domain !== ".");
    else if (keyword === "options")
      for (const [, name, value] of values.join(" ").matchAll(/(\w+):(\d+)/g))
        options.set(name!, Number(value));
  }
  return {
    servers,
    searchDomains,
    ndots: options.get("ndots") ?? 1,
    timeoutMs: Math.min(Math.max(options.get("timeout") ?? 5, 1), 30) * 1_000,
    attempts: Math.min(Math.max(options.get("attempts") ?? 2, 1), 5),
  };
}
