import { lengthOfTime } from "@mon/runtime";
import { limitText } from "../ports/connection-limiter.ts";
import { withAlerts } from "./alert-findings.ts";
import { backupFindings } from "./backup-findings.ts";
import { clusterFindings, storesAllReports } from "./cluster-findings.ts";
import type {
  CertificateFacts,
  ClusterFacts,
  CollisionFacts,
  ConfigFacts,
  HealthFacts,
  StoreFacts,
} from "./facts.ts";
import { type Finding, type FindingKind, severities } from "./finding.ts";
import { haFindings } from "./ha-findings.ts";
import { hostFindings } from "./host-findings.ts";
import { memoryFindings } from "./memory-findings.ts";
import { rejectionFindings } from "./rejection-findings.ts";
import { unusedFileFinding } from "./state-findings.ts";

/** Maximum number of findings of one kind. Further ones are only counted. */
const sameKindMax = 3;
/** Enough for one finding about each kind of receiver. */
const deliveryFindingsMax = 8;
const unusedFilesMax = 8;
const day = 86_400_000;
const keepLess = "lower store.retentionMs and run monctl store apply-retention";
const setClock = "set the clock, and have NTP keep it right";
/** A long shutdown looks like a clock that has jumped. */
const checkClock = "check the clock; if it is wrong, set it, and have NTP keep it right";

/** What an operator should know, the worst first; empty when all is well. The length is bounded. */
export function findingsFrom(facts: HealthFacts): Finding[] {
  const { cluster, certificates, silence, nowMs } = facts;
  const findings = [
    ...storeFindings(facts.store, cluster),
    ...(facts.memory === undefined ? [] : memoryFindings(facts.memory, nowMs)),
    ...refusalFindings(facts),
    ...(cluster === undefined ? [] : clusterFindings(cluster)),
    ...(silence === undefined ? [] : hostFindings(silence, nowMs)),
    ...few("clock_off", "warning", facts.clock.doubt === undefined ? [] : [facts.clock.doubt], checkClock),
    ...certificates.flatMap((certificate) => certificateFinding(certificate, nowMs) ?? []),
    ...few("host_list", "warning", facts.hostListProblems, ""),
    ...few("rule_file", "warning", facts.ruleProblems, "correct it: it is read again within seconds"),
    ...few("alert_evaluation", "warning", facts.evaluationProblems ?? [], "see monctl alert rules"),
    ...few("hosts_scraping", "warning", facts.scrapeProblems ?? [], "see the agent's log"),
    ...few(
      "alert_routing",
      "warning",
      facts.routingProblems ?? [],
      "correct the file: it is read again within seconds",
    ),
    ...backupFindings(facts),
    ...(facts.unusedFiles ?? []).slice(0, unusedFilesMax).map(unusedFileFinding),
    ...deliveryFindings(facts),
    ...retentionFindings(facts),
    ...connectionLimitFindings(facts),
    ...refusedNameFindings(facts),
    ...collisionFindings(facts),
    ...(facts.ha === undefined ? [] : haFindings(facts.ha)),
    ...seriesLimitFindings(facts),
    ...(facts.config === undefined ? [] : configFindings(facts.config)),
  ];
  return withAlerts([...findings, ...rejectionFindings(facts, findings)], facts).sort(
    (a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity),
  );
}

function storeFindings(
  {
    unavailable,
    unavailableShards = [],
    avoidsUnavailableShards = false,
    flushFailure,
    migration,
    damage,
    warnings = [],
    redundancyWarnings = [],
  }: StoreFacts,
  cluster: ClusterFacts | undefined,
): Finding[] {
  // Where brokers share a store, no other broker can store a report elsewhere.
  const hasOthers =
    cluster?.scope === "local" &&
    storesAllReports({
      ...cluster,
      members: cluster.members.filter(({ nodeId }) => nodeId !== cluster.nodeId),
    });
  const away: Finding = {
    kind: "store_unavailable",
    severity: "critical",
    summary: unavailable ?? "",
    meaning: hasOthers ? "other brokers store the reports that this one receives" : "reports are refused",
    remedy: remedyFor(unavailable ?? ""),
    brokerIds: [],
  };
  return [
    ...(unavailable === undefined ? [] : [away]),
    ...few(
      avoidsUnavailableShards ? "shard_unavailable" : "reports_refused",
      "critical",
      unavailableShards,
      "",
    ).map((finding) => ({
      ...finding,
      meaning: avoidsUnavailableShards
        ? "reports go to the other shards, and queries that need this one may fail"
        : "the reports of some hosts are refused",
      remedy: remedyFor(finding.summary),
    })),
    ...(flushFailure === undefined || flushFailure === unavailable
      ? []
      : few("store_at_risk", "warning", [flushFailure], remedyFor(flushFailure))),
    ...few(
      "data_damaged",
      "warning",
      damage,
      "run `monctl store losses`, then restore a backup or accept the loss, unless other brokers can repair it",
    ),
    ...few("store_at_risk", "warning", redundancyWarnings, ""),
    ...few("store_at_risk", "notice", warnings, ""),
    ...few("store_migrating", "notice", migration === undefined ? [] : [migration], "").map((finding) => ({
      ...finding,
      meaning: "queries over that time are partial, rules that read it wait, and backups fail",
    })),
  ];
}

/** Recognizes the cause by the error message of the operating system or of Redis. */
function remedyFor(unavailable: string): string {
  // These messages end with their remedy.
  if (/move of slot \d+ was interrupted|tls\.servername/.test(unavailable)) return "";
  if (/slot \d+ is being moved/.test(unavailable))
    return "wait for the reshard, or run redis-cli --cluster fix if it was interrupted";
  if (/process of an earlier release/.test(unavailable))
    return "this broker starts the migration by itself once the last of them has stopped";
  if (/store\.redis\.acceptsLoss/.test(unavailable))
    return "change that setting of Redis; the broker then accepts reports within seconds";
  if (/\b(?:WRONGPASS|NOAUTH)\b/.test(unavailable))
    return "give that server the Redis user and password of the broker, and save that user";
  if (/\bOOM\b/.test(unavailable)) return `raise maxmemory, or ${keepLess}`;
  if (/\bNOREPLICAS\b/.test(unavailable)) return "start or add a replica, or lower min-replicas-to-write";
  if (/replicas are in sync/.test(unavailable)) return "start or add a replica, or lower store.redis.copies";
  if (/\bMISCONF\b/.test(unavailable))
    return "check the disk of that Redis server, which cannot save its data";
  if (/ENOSPC|no space left|disk is full/i.test(unavailable))
    return `free some space or enlarge the disk, or delete series, or ${keepLess}`;
  return "the store recovers by itself once the cause is fixed";
}

function retentionFindings({ pendingRetentions = [] }: HealthFacts): Finding[] {
  return pendingRetentions.slice(0, sameKindMax).map(({ summary, consequence }) => ({
    kind: "retention_pending",
    severity: "notice",
    summary,
    meaning: consequence,
    remedy:
      "to keep the data, restore the previous value before then; to delete it now, run monctl store apply-retention",
    brokerIds: [],
  }));
}

function connectionLimitFindings({ connectionLimits = [] }: HealthFacts): Finding[] {
  const plurals = { query: "queries", write: "writes", connection: "connections" };
  return connectionLimits.map((facts) => {
    const { refused, count, limit, openFilesMax, address, port } = facts;
    const setting =
      openFilesMax === undefined ? `limits.${limit}` : "that limit with LimitNOFILE or ulimit -n";
    const isClosed = refused === "connection";
    const counted = `${count} ${count === 1 ? refused : plurals[refused]}`;
    const action = isClosed ? `closed ${counted} at` : `refused ${counted} near`;
    return {
      kind: "connection_limit",
      severity: isClosed ? "warning" : "notice",
      summary: `${action} ${limitText(facts)}, most recently from ${address} on port ${port}`,
      meaning: isClosed ? "those clients got no response" : "those clients were told to try again",
      remedy: `have the clients open fewer connections, or raise ${setting}`,
      brokerIds: [],
    };
  });
}

/** These are only notices: any web page can make a browser send such a request. */
function refusedNameFindings({ refusedNames = [] }: HealthFacts): Finding[] {
  const summaries = refusedNames.map(
    ({ header, value, requests }) =>
      `refused ${requests} HTTP ${requests === 1 ? "request" : "requests"} with the ${header} ${JSON.stringify(value)}`,
  );
  return few("name_refused", "notice", summaries, "if this name is the broker's, add it to listen.hostNames");
}

function collisionFindings({ collisions }: HealthFacts): Finding[] {
  if (collisions === undefined) return [];
  const { count, last, shared = [] } = collisions;
  const others = shared.filter(({ hostId }) => hostId !== last.hostId || last.explanation === undefined);
  return [
    collisionFinding(`${count} ${count === 1 ? "sample" : "samples"} collided, most recently`, last),
    ...others.slice(0, sameKindMax - 1).map((other) => collisionFinding("senders also wrote", other)),
  ];
}

function collisionFinding(opening: string, collision: CollisionFacts["last"]): Finding {
  const { series, hostId, values, isHistogram, explanation } = collision;
  const withoutValues = isHistogram ? "with different histograms" : "twice in one request";
  const how = values === undefined ? withoutValues : `with the values ${values.join(" and ")}`;
  return {
    kind: "samples_collide",
    severity: "notice",
    // The sender chose the series and its attributes, and the summary is printed on terminals.
    summary: `${opening} ${series} of ${hostId} ${explanation?.how ?? how}`.replace(/\p{C}/gu, "?"),
    meaning:
      explanation === undefined
        ? "a series keeps one value for each timestamp"
        : "the values of several senders alternate in one series, which makes its rates wrong",
    remedy:
      explanation?.remedy ??
      "give each sender a label of its own; if different names are translated to this one, rename one or set intake.keepNames",
    brokerIds: [],
  };
}

function seriesLimitFindings({ limitedHosts = [] }: HealthFacts): Finding[] {
  // The sender chose the names, and the summary is printed on terminals.
  const shown = (name: string): string => name.slice(0, 200).replace(/\p{C}/gu, "?");
  return limitedHosts.map(({ hostId, samples, metric, label, values, largestMetric }) => {
    const growth =
      label === ""
        ? "has new series"
        : `grew by its label ${shown(label)}, which has at least ${values} values`;
    const largest =
      largestMetric === "" || largestMetric === metric
        ? ""
        : `, and the host's largest metric is ${shown(largestMetric)}`;
    return {
      kind: "hosts_series_limit",
      severity: "warning",
      summary: `${hostId} is at its series limit: ${shown(metric)} ${growth}`,
      meaning: `${samples} ${samples === 1 ? "sample of a new series was" : "samples of new series were"} rejected recently${largest}`,
      remedy: `see monctl usage '{__host__="${hostId}"}', then drop the label or the metric at the sender, or raise limits.seriesPerHostMax or limits.seriesPerSourceMax`,
      brokerIds: [],
    };
  });
}

function configFindings({ problems, restartKeys, overridden, unconfirmed }: ConfigFacts): Finding[] {
  const waiting =
    unconfirmed &&
    `configuration version ${unconfirmed.version} is rolled back in ${lengthOfTime(unconfirmed.leftMs)}`;
  const restart = restartKeys.length === 0 ? [] : `a restart is needed for ${restartKeys.join(", ")}`;
  const ignored = overridden.map(
    ({ key, value, source, inForce }) =>
      `${key} is ${value} in ${source}, and monctl config has set ${inForce}`,
  );
  return [
    ...few(
      "config_unusable",
      "warning",
      problems,
      "correct it: the broker keeps using its previous configuration",
    ),
    ...few("config_unconfirmed", "notice", [waiting ?? []].flat(), "to keep it run monctl config confirm"),
    ...few("restart_needed", "notice", [restart].flat(), "restart this broker"),
    ...few("setting_ignored", "notice", ignored, "remove it there, or run monctl config unset"),
  ];
}

/** Brokers that have the same problem share a finding. */
function deliveryFindings({ deliveryProblems = [], cluster }: HealthFacts): Finding[] {
  return [...Map.groupBy(deliveryProblems, ({ summary }) => summary)]
    .map(([summary, problems]): Finding => {
      const brokerIds = cluster === undefined ? [] : problems.map(({ brokerId }) => brokerId).sort();
      const { ongoing } = problems[0]!;
      return {
        kind: "alert_delivery",
        severity: ongoing ? "warning" : "notice",
        summary: brokerIds.length === 0 ? summary : `on ${brokerIds.join(", ")}, ${summary}`,
        meaning: [...new Set(problems.map(({ answer }) => answer))].slice(0, sameKindMax).join("; "),
        remedy: ongoing
          ? "see monctl alert deliveries, and check a correction with monctl alert send-test"
          : "see monctl alert deliveries",
        brokerIds,
      };
    })
    .sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity))
    .slice(0, deliveryFindingsMax);
}

function refusalFindings({ refusal, clock, store }: HealthFacts): Finding[] {
  if (refusal === undefined || refusal === store.unavailable) return [];
  const isClock = refusal === clock.offset;
  return [
    {
      kind: isClock ? "clock_off" : "reports_refused",
      severity: "critical",
      summary: refusal,
      meaning: "reports are refused",
      remedy: isClock ? setClock : "",
      brokerIds: [],
    },
  ];
}

/**
 * Reports a certificate from 30 days before it expires, or in the last quarter of its lifetime if that is shorter, because
 * short-lived certificates are renewed automatically.
 */
function certificateFinding(
  { key, beginsAtMs, endsAtMs }: CertificateFacts,
  nowMs: number,
): Finding | undefined {
  const leftMs = endsAtMs - nowMs;
  const lifeMs = endsAtMs - beginsAtMs;
  if (leftMs > Math.min(30 * day, lifeMs / 4)) return undefined;
  const isOver = leftMs <= 0;
  return {
    kind: "certificate_ends",
    severity: isOver ? "critical" : leftMs > Math.min(7 * day, lifeMs / 10) ? "notice" : "warning",
    summary: isOver
      ? `the certificate of ${key} has expired`
      : `the certificate of ${key} expires in ${lengthOfTime(leftMs)}`,
    meaning: isOver ? "callers refuse to connect" : "callers refuse to connect from then on",
    remedy: "replace the file: the new certificate is used within seconds",
    brokerIds: [],
  };
}

/** Creates one finding per text. Above {@link sameKindMax}, the last finding counts the rest. */
function few(
  kind: FindingKind,
  severity: Finding["severity"],
  texts: readonly string[],
  remedy: string,
): Finding[] {
  const shown = texts.length > sameKindMax ? texts.slice(0, sameKindMax - 1) : texts;
  const more = texts.length - shown.length;
  const summaries = more === 0 ? shown : [...shown, `${more} more of the same kind`];
  return summaries.map((summary) => ({ kind, severity, summary, meaning: "", remedy, brokerIds: [] }));
}
