import { defaultFailureDetectorOptions, type IdleSetting } from "@mon/cluster";
import { lengthOfTime } from "@mon/runtime";
import type { ClusterFacts, MemberFacts } from "./facts.ts";
import type { Finding, FindingKind, Severity } from "./finding.ts";
import { impairmentFindings } from "./impairment-findings.ts";

const { heartbeatMs, missedMax, downAfterMs } = defaultFailureDetectorOptions;
/** How long a member may be silent before that is a finding, in milliseconds. */
export const silentMsMax: number = heartbeatMs * missedMax;
/** How long brokers may take to finish the writes that used the previous ring, in milliseconds. */
const drainMsMax = 60_000;

/** Checks for one kind of finding. */
type Check = (cluster: ClusterFacts) => Finding | undefined;

/** Findings about the cluster. None for a broker that is not a member, as all others look dead to it. */
export function clusterFindings(cluster: ClusterFacts): Finding[] {
  const { nodeId, members, exclusion, idleSettings } = cluster;
  const own = members.find((member) => member.nodeId === nodeId);
  if (exclusion !== undefined || own === undefined || own.state === "left") return [notAMember(cluster)];
  return [
    ...impairmentFindings(members),
    ...checks.flatMap((check) => check(cluster) ?? []),
    ...idleSettings.map(ignored),
  ];
}

function notAMember({ nodeId, exclusion }: ClusterFacts): Finding {
  return about("not_a_member", "warning", [nodeId], {
    summary: "this broker is not a member of the cluster",
    meaning: exclusion ?? "it has left, and stores nothing",
    remedy: "stop it",
  });
}

function ignored({ key, configured, agreed, command }: IdleSetting): Finding {
  return about("setting_ignored", "notice", [], {
    summary: `${key} is ${configured} here, which has no effect`,
    meaning: `the cluster has ${agreed || "none"}`,
    remedy: `run \`${command}\` to change it, or correct the key`,
  });
}

const down: Check = ({ members, scope, copies, missedHolders = [] }) => {
  const dead = members.filter(isDown);
  const ids = dead.map(({ nodeId }) => nodeId);
  if (ids.length === 0) return undefined;
  const [are, them, their] = ids.length === 1 ? ["is", "it", "its"] : ["are", "them", "their"];
  const isAllHeld = scope === "shared" || (copies !== undefined && copies.least > 0);
  const takeover = dead.every(({ isEvicted }) => isEvicted)
    ? `other brokers have taken over ${their} share, but the cluster tolerates fewer failures`
    : `other brokers take over ${their} share`;
  const isMissed = ids.some((id) => missedHolders.includes(id));
  const loss = isMissed ? "; both commands lose any data that has no copy on another broker" : "";
  return about("broker_down", isAllHeld ? "warning" : "critical", ids, {
    summary: `${brokersText(ids)} ${are} down`,
    meaning: isAllHeld && !isMissed ? takeover : "",
    remedy: `start ${them}; if a disk was lost, run \`monctl cluster replace\`; if a broker will not come back, run \`monctl cluster remove\`${loss}`,
  });
};

const silent: Check = ({ members }) => {
  const ids = members.filter((member) => !isDown(member) && isSilent(member)).map(({ nodeId }) => nodeId);
  if (ids.length === 0) return undefined;
  return about("broker_silent", "notice", ids, {
    summary: `${brokersText(ids)} ${ids.length === 1 ? "does" : "do"} not answer`,
    meaning: `that counts as down after ${lengthOfTime(downAfterMs)}`,
    remedy: "",
  });
};

/** Whether some member is known to store reports, and none are refused for a lack of brokers. */
export function storesAllReports({ members, refusedShare }: ClusterFacts): boolean {
  return (
    refusedShare === 0 &&
    members.some((member) => member.state === "active" && member.takesReports && !isSilent(member))
  );
}

const refusing: Check = (cluster) => {
  const refusers = cluster.members.filter(
    (member) =>
      member.state === "active" &&
      member.silentMs !== undefined &&
      !isSilent(member) &&
      !member.takesReports &&
      member.impairment === undefined,
  );
  if (refusers.length === 0) return undefined;
  const ids = refusers.map(({ nodeId }) => nodeId);
  return about("broker_refusing", "notice", ids, {
    summary: `${brokersText(ids)} ${ids.length === 1 ? "stores" : "store"} nothing for now`,
    meaning: storesAllReports(cluster) ? "other brokers store the reports meanwhile" : "",
    remedy: `\`monctl status --broker ${refusers[0]!.agentAddress}\` says why`,
  });
};

const agreement: Check = ({ isLogUsable, leaderId, members }) => {
  if (!isLogUsable)
    return about("log_unusable", "warning", [], {
      summary: "the cluster's log cannot be used; trying again",
      meaning: "",
      remedy: "look for a full or broken disk: this broker's log says what is wrong",
    });
  if (leaderId !== undefined) return undefined;
  return about("no_leader", "warning", [], {
    summary: "no leader of the cluster is known",
    meaning: "changes of the cluster wait for a majority",
    remedy: members.some((member) => isSilent(member) || isDown(member))
      ? "start the brokers that are down; if a majority is lost, continue without them by running `mon-broker --recover-cluster`"
      : "no broker is known to be down: if this lasts, see the brokers' logs",
  });
};

/** A cluster in a single zone gets no finding, because it is not meant to outlast that zone. */
const zoneMajority: Check = ({ members, voters = [] }) => {
  const zones = Map.groupBy(
    members.filter(({ state }) => state !== "left"),
    ({ zone = "" }) => zone,
  );
  if (zones.size < 2) return undefined;
  for (const [zone, inZone] of zones) {
    const ids = inZone.map(({ nodeId }) => nodeId).filter((id) => voters.includes(id));
    if (zone === "" || ids.length === 0 || 2 * ids.length < voters.length) continue;
    return about("zone_majority", "warning", ids, {
      summary: `the loss of zone ${zone} would end the majority: it has ${ids.length} of ${voters.length} voters`,
      meaning: "without a majority, the cluster cannot change its members, rules or tokens",
      remedy: "run brokers in at least three zones, with fewer than half of the voters in each",
    });
  }
  return undefined;
};

/** What it means that data has no reachable copy, or only one. */
const copiesMeanings = ["query results are incomplete", "it is lost if another disk fails"];

const fewCopies: Check = ({ copies, missedHolders = [] }) => {
  if (copies === undefined) return undefined;
  const { wanted, least, missingShare } = copies;
  // The count assumes that every owner has its data, but a write may have reached only the absent members.
  if (least > 0 && missedHolders.length > 0)
    return about("copies_missing", "warning", missedHolders, {
      summary: "some data may have no reachable copy",
      meaning: `query results are partial, because it may be only on ${brokersText(missedHolders)}`,
      remedy: `start ${brokersText(missedHolders)}; a removal may lose data`,
    });
  if (missingShare === 0) return undefined;
  const part = least === wanted - 1 ? shareText(missingShare) : "some";
  return about("copies_missing", least === 0 ? "critical" : "warning", [], {
    summary: `${part} data has ${least} of ${wanted} copies`,
    meaning: copiesMeanings[least] ?? "the cluster tolerates fewer failures",
    remedy: "",
  });
};

/** This yields no finding if all reports are refused, because the refusing broker already has one for that. */
const refusedPart: Check = ({ refusedShare, members }) => {
  if (refusedShare === 0 || refusedShare === 1) return undefined;
  return about("reports_refused", "critical", [], {
    summary: `${shareText(refusedShare)} reports are refused`,
    ...(members.some((member) => isSilent(member) || isDown(member))
      ? {
          meaning: "too few brokers answer to store them",
          remedy: "start the brokers that are down, and check the disks of the others with monctl status",
        }
      : {
          meaning: "too few brokers can store them",
          remedy: "run monctl status on each broker, which says why",
        }),
  });
};

const hangingChange: Check = ({ change, members }) => {
  if (change === undefined) return undefined;
  const { wish, ageMs, waitsFor, isDraining, absent } = change;
  const down = new Set(members.filter(isDown).map(({ nodeId }) => nodeId));
  const missing = [...new Set([...waitsFor.filter((id) => down.has(id)), ...absent])];
  const ids = missing.length > 0 ? missing : isDraining && ageMs > drainMsMax ? waitsFor : [];
  if (ids.length === 0) return undefined;
  const action = missing.length > 0 ? `start ${ids.join(" and ")}` : `restart ${ids.join(" and ")}`;
  return about("ring_change_hangs", "warning", ids, {
    summary: `a change of the ring (${wish}) began ${lengthOfTime(ageMs)} ago, and now waits for ${brokersText(ids)}`,
    meaning: "the change cannot finish, and other changes wait",
    remedy: `${action}, or cancel the change with \`monctl ring abort\``,
  });
};

const versions: Check = ({ members }) => {
  const byVersion = Map.groupBy(
    members.filter(({ state }) => state !== "left"),
    // Commits have no order, so builds of one version count as equal.
    ({ version }) => version.split("+")[0]!,
  );
  if (byVersion.size < 2) return undefined;
  // Versions are compared numerically, so that 0.10.0 is newer than 0.9.0.
  const [newest, ...older] = [...byVersion.keys()].sort((a, b) =>
    b.localeCompare(a, "en", { numeric: true }),
  );
  const ids = older.flatMap((version) => byVersion.get(version)!.map(({ nodeId }) => nodeId));
  return about("versions_differ", "notice", ids, {
    summary: `${brokersText(ids)} ${ids.length === 1 ? "is" : "are"} older than version ${newest}`,
    meaning: "brokers work together only if they are at most one minor version apart",
    remedy: `upgrade ${ids.length === 1 ? "it" : "them"}`,
  });
};

/** All checks. Findings of the same severity are listed in this order. */
const checks = [
  down,
  refusedPart,
  fewCopies,
  agreement,
  zoneMajority,
  hangingChange,
  refusing,
  silent,
  versions,
] as const;

/**
 * A member that answers again is not down, even if the cluster has not agreed on that yet. An evicted member gets no heartbeats,
 * and is down until it joins again.
 */
function isDown(member: MemberFacts): boolean {
  if (member.isEvicted) return true;
  return isSilent(member) && (member.state === "down" || member.silentMs! >= downAfterMs);
}

/** Whether a member does not answer. The broker itself is never silent, nor is one that has left and handed over all its data. */
function isSilent({ silentMs = 0 }: MemberFacts): boolean {
  return silentMs > silentMsMax;
}

function about(
  kind: FindingKind,
  severity: Severity,
  brokerIds: readonly string[],
  texts: Pick<Finding, "summary" | "meaning" | "remedy">,
): Finding {
  return { kind, severity, ...texts, brokerIds };
}

/** Maximum number of names in a list. Further ones are only counted. */
const namesMax = 5;

/** Brokers as the subject of a sentence: `broker a`, `brokers a, b and c`, `brokers a, b, c, d and 9 others`. */
function brokersText(ids: readonly string[]): string {
  const shown = ids.length > namesMax ? ids.slice(0, namesMax - 1) : ids;
  const more = ids.length - shown.length;
  const parts = more === 0 ? [...shown] : [...shown, `${more} others`];
  const last = parts.pop();
  return parts.length === 0 ? `broker ${last}` : `brokers ${parts.join(", ")} and ${last}`;
}

/** A share as a whole percentage of at least 1, or `all`. */
function shareText(share: number): string {
  return share > 0.995 ? "all" : `${Math.max(1, Math.round(share * 100))} % of the`;
}
