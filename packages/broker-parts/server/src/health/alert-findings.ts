import type { AlertFacts, HealthFacts } from "./facts.ts";
import { type Finding, type FindingKind, type Severity, severities } from "./finding.ts";
import { timeText } from "./host-findings.ts";

/** Maximum number of findings about rules. The alerts of further rules are summarized in the last one. */
const rulesMax = 5;

/** For each starter rule, the kinds of findings that report the same problem. */
const equivalentKinds: Readonly<Record<string, readonly FindingKind[]>> = {
  MonNotReady: ["broker_impaired", "reports_refused", "store_unavailable", "clock_off"],
  MonStoreUnavailable: ["store_unavailable"],
  MonRedisShardDown: ["reports_refused", "shard_unavailable"],
  MonStoreDamaged: ["data_damaged"],
  MonBackupFailed: ["backup_failed"],
  MonBackupMissing: ["backup_failed"],
  MonCertificateExpires: ["certificate_ends"],
  MonReportsRefused: ["writes_refused", "reports_refused", "store_unavailable", "clock_off"],
  MonSamplesRejected: ["samples_rejected"],
  MonOutliersMarked: ["outliers_marked"],
  MonSeriesShared: ["samples_collide"],
  MonCanaryFailing: ["reports_refused", "store_unavailable"],
  MonRulesHeld: ["alert_evaluation"],
  MonRuleFailing: ["alert_evaluation"],
  MonRuleGroupLate: ["alert_evaluation"],
  MonResultsPartial: ["alert_evaluation"],
  MonBrokerDown: ["broker_down"],
  MonBrokerImpaired: ["broker_impaired"],
  MonNoLeader: ["no_leader"],
  MonCopiesMissing: ["copies_missing"],
  MonBrokerIsolated: ["broker_isolated"],
  ManyHostsSilent: ["hosts_suspect", "hosts_silent", "hosts_unheard"],
  SenderLate: ["sender_late"],
  MonHostsUnwatched: ["hosts_unwatched"],
  ManyHostsDown: ["hosts_silent", "hosts_unheard"],
};

/** Adds findings for firing alerts, except for alerts whose problem an existing finding already reports. */
export function withAlerts(
  findings: readonly Finding[],
  { alerts = [], silence, nowMs }: Pick<HealthFacts, "alerts" | "silence" | "nowMs">,
): Finding[] {
  if (alerts.length === 0) return [...findings];
  const kinds = new Set(findings.map(({ kind }) => kind));
  const silentHosts = new Set(silence?.outages.flatMap(({ hosts }) => hosts));
  const isSilence = ({ name, instance }: AlertFacts): boolean =>
    name === "HostDown" && silentHosts.has(instance);
  const isReported = ({ name }: AlertFacts): boolean =>
    Object.hasOwn(equivalentKinds, name) && equivalentKinds[name]!.some((kind) => kinds.has(kind));
  const silent = alerts.filter(isSilence);
  const others = alerts.filter((alert) => !isSilence(alert) && !isReported(alert));
  return [
    ...findings.map((finding) =>
      finding.kind === "hosts_silent"
        ? { ...finding, severity: worst([finding.severity, ...silent.map(({ severity }) => severity)]) }
        : finding,
    ),
    ...alertFindings(others, nowMs),
  ];
}

/** One finding for each rule, the worst first. */
function alertFindings(alerts: readonly AlertFacts[], nowMs: number): Finding[] {
  const rules = [...Map.groupBy(alerts, ({ name, severity }) => `${severity} ${name}`).values()].sort(
    ([a], [b]) => severities.indexOf(a!.severity) - severities.indexOf(b!.severity),
  );
  const shown = rules.length > rulesMax ? rules.slice(0, rulesMax - 1) : rules;
  const rest = rules.slice(shown.length).flat();
  const findings = shown.map((all): Finding => {
    const first = all.reduce((a, b) => (b.sinceMs < a.sinceMs ? b : a));
    const { name, severity, summary, instance } = first;
    const text = summary || `an alert fires${instance === "" ? "" : ` for ${instance}`}`;
    const more = all.length === 1 ? "" : `, and ${all.length - 1} more`;
    return {
      kind: kindOf(all),
      severity,
      summary: `${text} (${name} since ${timeText(first.sinceMs, nowMs)}${more})`,
      meaning: "",
      remedy: `\`monctl alert show ${name}\` says more`,
      brokerIds: [],
    };
  });
  if (rest.length === 0) return findings;
  const further: Finding = {
    kind: kindOf(rest),
    severity: worst(rest.map(({ severity }) => severity)),
    summary: `${rest.length} more alerts fire`,
    meaning: "",
    remedy: "`monctl alert ls` lists them",
    brokerIds: [],
  };
  return [...findings, further];
}

function kindOf(alerts: readonly AlertFacts[]): FindingKind {
  return alerts.some(({ isAboutBroker }) => isAboutBroker) ? "broker_alert" : "hosts_alert";
}

function worst(all: readonly Severity[]): Severity {
  return severities.find((severity) => all.includes(severity)) ?? "notice";
}
