import { readFile } from "node:fs/promises";

/** The settings of resolv.conf(5) that discovery uses. Node's resolver does not apply search domains by itself. */
export interface ResolvConf {
  readonly servers: readonly string[];
  readonly searchDomains: readonly string[];
  readonly ndots: number;
}

/** Reads a resolv.conf. A missing file, as on Windows, counts as an empty one. */
export async function readResolvConf(file: string): Promise<ResolvConf> {
  const text = await readFile(file, "utf8").catch((error) => {
    if (error.code === "ENOENT") return "";
    throw error;
  });
  const servers: string[] = [];
  let searchDomains: string[] = [];
  let ndots = 1;
  for (const line of text.split("\n")) {
    const [keyword, ...values] = line
      .replace(/[#;].*/, "")
      .trim()
      .split(/\s+/);
    if (keyword === "nameserver") servers.push(...values.slice(0, 1));
    else if (keyword === "search" || keyword === "domain")
      searchDomains = values.filter((domain) => domain !== ".");
    else if (keyword === "options") ndots = Number(/\bndots:(\d+)/.exec(values.join(" "))?.[1] ?? ndots);
  }
  return { servers, searchDomains, ndots };
}

/** Returns the names to query for a name, in order. */
export function searchNames(name: string, { searchDomains, ndots }: ResolvConf): string[] {
  if (name.endsWith(".")) return [name];
  const qualified = searchDomains.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...qualified] : [...qualified, name];
}
