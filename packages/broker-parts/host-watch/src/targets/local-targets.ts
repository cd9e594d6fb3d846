import { isLocalAddress } from "@mon/base/internal";
import type { ScrapeAgent, ScrapeTarget } from "@mon/proto";
import { hostsText } from "./hosts-text.ts";

const targetsMax = 20;
const lengthMax = 400;

/** Adds those of some targets whose `instance` is a local address to the value of `ScrapeAgent.local_targets`. */
export function withLocalTargets(known: readonly string[], targets: readonly ScrapeTarget[]): string[] {
  const added = targets
    .filter(
      ({ labels, sharedId, lastError }) =>
        sharedId === "" && lastError === "" && isLocalAddress(labels.instance ?? ""),
    )
    .map(({ labels }) => Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`))
    .map((pairs) => `{${pairs.sort().join(", ")}}`.slice(0, lengthMax).toWellFormed());
  return [...new Set([...known, ...added])].slice(0, targetsMax);
}

/** Returns a sentence for each local target to which the agents of several hosts give the same labels. */
export function mixedTargetTexts(agents: readonly ScrapeAgent[]): string[] {
  const all = agents.flatMap(({ hostId, localTargets }) =>
    localTargets.map((target) => ({ hostId, target })),
  );
  return [...Map.groupBy(all, ({ target }) => target)].flatMap(([target, scrapers]) => {
    const hostIds = new Set(scrapers.map(({ hostId }) => hostId));
    if (hostIds.size < 2) return [];
    return (
      `the agents ${hostsText(hostIds)} each scrape their own localhost as ${target}, so their series are mixed and rates are wrong: ` +
      "upgrade the agents and brokers, or start the agents with --rename-localhost"
    );
  });
}
