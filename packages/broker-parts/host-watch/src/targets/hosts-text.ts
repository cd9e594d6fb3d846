const namedHostsMax = 5;

/** Lists hosts, or the first few of many. */
export function hostsText(hostIds: Iterable<string>): string {
  const hosts = [...new Set(hostIds)].sort();
  const more = hosts.length > namedHostsMax ? ` and ${hosts.length - namedHostsMax} more` : "";
  return hosts.slice(0, namedHostsMax).join(", ") + more;
}
