import { type ScrapeAgent, type ScrapeTarget, TargetState } from "@mon/proto";
import { hostOf } from "./group-plan.ts";
import type { Group, GroupTable, Member } from "./group-table.ts";
import { hostsText } from "./hosts-text.ts";
import { agentKey } from "./target-table.ts";

/** Agents discover a change at different times, so their targets may differ for this long. */
const discoveryLagMs = 30_000;

/**
 * Edits the reports of the agents in scrape groups, so that each target is listed once, and adds the problems that only brokers see.
 * A target is listed with its owner. Until the owner has reported it, it stays with the agent that reported it last.
 */
export function withGroups(agents: readonly ScrapeAgent[], table: GroupTable, nowMs: number): ScrapeAgent[] {
  const edited = new Map<ScrapeAgent, ScrapeAgent>();
  for (const [name, reports] of Map.groupBy(agents, ({ scrapeGroup }) => scrapeGroup)) {
    if (name === "") continue;
    const group = table.groups.get(name);
    const members = table.members.filter((member) => member.group === name);
    const differences = differencesOf(
      members.filter(({ isAlive }) => isAlive),
      nowMs,
    );
    const newestFirst = reports.toSorted((a, b) => Number(b.reportedAtMs - a.reportedAtMs));
    const listers = listersOf(newestFirst, group);
    const seenJobs = new Set<string>();
    for (const agent of newestFirst) {
      const id = agentKey(agent);
      // All agents drop the same targets of a job.
      const isListed = ({ job, state, sharedId }: ScrapeTarget): boolean =>
        state === TargetState.DROPPED ? !seenJobs.has(job) : sharedId === "" || listers.get(sharedId) === id;
      const omitted = Map.groupBy(
        agent.targets.filter((target) => target.sharedId !== "" && !isListed(target)),
        ({ job }) => job,
      );
      // An agent that has moved to a broker of an older release sends reports, but no heartbeats.
      const isDead = members.some((member) => member.id === id && !member.isAlive) && !agent.scrapesAll;
      const stopped = { state: TargetState.UNSPECIFIED, lastError: "its agent has stopped" };
      edited.set(agent, {
        ...agent,
        targets: agent.targets
          .filter(isListed)
          .map((target) =>
            isDead && target.state !== TargetState.DROPPED ? { ...target, ...stopped } : target,
          ),
        jobs: agent.jobs.map((job) => ({
          ...job,
          activeTargets: Math.max(0, job.activeTargets - (omitted.get(job.name)?.length ?? 0)),
          droppedTargets: seenJobs.has(job.name) ? 0 : job.droppedTargets,
        })),
        problems: agent.problems.concat(differences.get(id) ?? []),
      });
      for (const job of agent.jobs) seenJobs.add(job.name);
    }
  }
  return agents.map((agent) => edited.get(agent) ?? agent);
}

/** Returns a sentence for each group and reason for which targets have no agent. */
export function unscrapedTexts({ groups }: GroupTable): string[] {
  return [...groups].flatMap(([name, { abandoned, forbidden }]) => {
    const text = (targets: ReadonlySet<string>, reason: string): string[] => {
      if (targets.size === 0) return [];
      return [`no agent of scrape group ${name} scrapes ${targetsText([...targets])}: ${reason}`];
    };
    return [
      ...text(abandoned, "the agents that did have stopped"),
      ...text(forbidden, "the agents' tokens or certificates are for other hosts"),
    ];
  });
}

function targetsText(targets: readonly string[]): string {
  return `${targets.length === 1 ? "1 target" : `${targets.length} targets`} on ${hostsText(targets.map(hostOf))}`;
}

/** Returns a sentence for each agent whose targets have moved because it cannot connect to them. */
export function cutOffTexts(table: GroupTable): string[] {
  return table.members.flatMap((member) => {
    const moved = table.movedFrom(member);
    if (moved.length === 0) return [];
    const problem = `it cannot reach ${targetsText(moved)}, which other agents of scrape group ${member.group} now scrape`;
    return `agent ${member.hostId}: ${problem}: check the firewall, routes and name resolution of its machine`;
  });
}

/** Chooses the agent with which each shared target is listed. */
function listersOf(newestFirst: readonly ScrapeAgent[], group: Group | undefined): Map<string, string> {
  const listers = new Map<string, string>();
  for (const agent of newestFirst) {
    const id = agentKey(agent);
    for (const { sharedId } of agent.targets)
      if (!listers.has(sharedId) || group?.plan.owners.get(sharedId)?.id === id) listers.set(sharedId, id);
  }
  return listers;
}

/** Returns a sentence for each agent that differs from the majority of its group. */
function differencesOf(members: readonly Member[], nowMs: number): Map<string, string> {
  const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const largest = (all: readonly Member[], key: "configDigest" | "listId"): Member[] =>
    [...Map.groupBy(all, (member) => member[key]).values()].sort((a, b) => b.length - a.length)[0] ?? [];
  const [usual] = largest(largest(sorted, "configDigest"), "listId");
  const differences = new Map<string, string>();
  if (usual === undefined) return differences;
  const other = `${usual.hostId} in scrape group ${usual.group}`;
  for (const { id, configDigest, listId, listedMs, targets } of members) {
    if (configDigest !== usual.configDigest)
      differences.set(
        id,
        `its scrape configuration differs from that of ${other}: give both the same files, and reload them`,
      );
    else if (listId !== usual.listId && nowMs - Math.max(listedMs, usual.listedMs) > discoveryLagMs)
      differences.set(
        id,
        `its targets (${targets.size}) differ from those of ${other} (${usual.targets.size}): compare their files and service discovery`,
      );
  }
  return differences;
}
