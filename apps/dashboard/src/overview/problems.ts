import { type Alert, type Finding, FindingSeverity, type HostAlarm, type StatusResponse } from "@mon/proto";
import { type AlertLabels, alertPage, severityOf } from "../alerts/alert-row.ts";
import {
  conditionOf,
  type Fleet,
  type FleetHost,
  type FleetUsage,
  hasOnlyOldData,
  isTroubled,
  STATES,
} from "../hosts/fleet.ts";
import { type HostMessages, reasonText } from "../hosts/messages.ts";
import type { Format } from "../i18n/format.ts";
import { pathOf } from "../shell/route.ts";
import type { Destination } from "../ui/link.tsx";
import type { OverviewMessages } from "./messages.ts";

/** From worst to least. A problem with the tone `waiting` is only a notice, and does not change the verdict. */
export const PROBLEM_TONES = ["bad", "warning", "waiting"] as const;
export type ProblemTone = (typeof PROBLEM_TONES)[number];

/** Something that is wrong, with a link to the view that explains or fixes it. */
export interface Problem {
  readonly area: keyof OverviewMessages["areas"];
  readonly tone: ProblemTone;
  readonly title: string;
  readonly detail: string;
  readonly link: Destination;
  /** Whether an administrator can resolve it by marking unreachable hosts as down. */
  readonly mayForceDown?: boolean;
}

export interface Wording {
  readonly t: OverviewMessages;
  readonly hostText: HostMessages;
  readonly format: Format;
}

export interface ProblemInputs {
  readonly status: StatusResponse | null;
  readonly fleet: Fleet | undefined;
  readonly alarm: HostAlarm | undefined;
  readonly usage: FleetUsage | undefined;
  /** The alerts that fire and are not silenced. */
  readonly alerts: readonly Alert[];
  /** The alerts that will fire if their conditions last, and are not silenced. */
  readonly pending: readonly Alert[];
}

const NAMES_MAX = 4;
const OUTAGES_MAX = 3;
const RULES_MAX = 6;
/** From this share of their limit on, the bytes that wait for the store are a problem. */
const IN_FLIGHT_HIGH = 0.8;
/** Hosts and alerts are listed from their own data, and the verdict says that a broker starts or stops. */
const LISTED_ELSEWHERE = [
  "hosts_silent",
  "hosts_suspect",
  "hosts_alert",
  "broker_alert",
  "starting",
  "draining",
];

/** Where each kind of finding is explained. All other kinds concern the cluster. */
const PLACES: readonly (readonly [kinds: RegExp, area: Problem["area"], to: string])[] = [
  [/^(hosts_unheard|hosts_unwatched|sender_late|hosts_mixed|host_list)$/, "hosts", "/hosts"],
  [/^hosts_scraping$/, "hosts", "/targets"],
  [/^rule_file$/, "alerts", "/alerts/rules"],
  [/^alert_(delivery|routing)$/, "alerts", "/alerts/deliveries"],
  [/^hosts_series_limit$/, "data", "/settings/storage"],
  [/^ha_/, "data", "/settings/configuration"],
  [
    /^(reports_refused|writes_refused|samples_rejected|samples_collide|outliers_marked)$/,
    "data",
    "/settings/intake",
  ],
  [/^(store_|retention_|data_damaged$)/, "broker", "/settings/storage"],
  [
    /^(config_|restart_needed$|setting_ignored$|name_refused$|connection_limit$)/,
    "broker",
    "/settings/configuration",
  ],
];

/** Everything that is wrong, the worst first. Each cause is listed once. */
export function problemsOf(inputs: ProblemInputs, wording: Wording): Problem[] {
  const findings = (inputs.status?.findings ?? []).filter(
    ({ kind }) =>
      !LISTED_ELSEWHERE.includes(kind) && !(kind === "hosts_unheard" && inputs.alarm !== undefined),
  );
  return [
    ...findings.map((finding) => findingProblem(finding, wording)),
    ...hostProblems(inputs, wording),
    ...alertProblems(inputs, wording),
    ...pendingNotice(inputs, wording),
    ...intakeProblems(inputs, wording),
  ].sort((a, b) => PROBLEM_TONES.indexOf(a.tone) - PROBLEM_TONES.indexOf(b.tone));
}

export function toneOfAlert(labels: AlertLabels): ProblemTone {
  return ({ critical: "bad", warning: "warning", info: "waiting" } as const)[severityOf(labels)];
}

/** The first few names, and the number of the others. */
export function shortList(names: readonly string[], t: OverviewMessages): string {
  return t.list(names.slice(0, NAMES_MAX), names.length - NAMES_MAX);
}

function findingProblem(finding: Finding, { t }: Wording): Problem {
  const { kind, severity } = finding;
  const { summary, meaning, remedy } = t.findingTexts(finding);
  const [, area = "broker", to = "/cluster"] = PLACES.find(([kinds]) => kinds.test(kind)) ?? [];
  const translated = t.findingTitles[kind];
  // The link takes the place of a command line.
  const advice = remedy.split(/; |；|, (?:then|or) /).filter((part) => !part.includes("monctl"));
  const text = capitalised(summary.replace("monctl config", "a configuration change"));
  return {
    area,
    tone:
      severity === FindingSeverity.CRITICAL
        ? "bad"
        : severity === FindingSeverity.NOTICE
          ? "waiting"
          : "warning",
    title: translated ?? text,
    detail: t.sentences(
      [translated && text, meaning, advice.join(t.semicolon).replaceAll("`", "")].flatMap((part) =>
        part ? capitalised(part) : [],
      ),
    ),
    link: { to },
    mayForceDown: kind === "hosts_unheard",
  };
}

function hostProblems({ fleet, alarm, usage }: ProblemInputs, { t, hostText, format }: Wording): Problem[] {
  if (fleet === undefined) return [];
  // The list that a link opens has exactly the hosts that the problem counts.
  const linkTo = (keys: readonly string[], state: string): Destination => {
    if (keys.length === 1) return { to: pathOf("hosts", keys[0]!) };
    const inState = new Set(keysOf(fleet.hosts.filter((host) => conditionOf(host) === state)));
    const isWhole = inState.size === keys.length && keys.every((key) => inState.has(key));
    return { to: "/hosts", params: isWhole ? { state } : { ids: keys.join(",") } };
  };
  const problem = (
    tone: ProblemTone,
    title: string,
    keys: readonly string[],
    state: string,
    more: readonly string[],
  ): Problem => ({
    area: "hosts",
    tone,
    title,
    detail: [shortList(keys, t), ...more].join(" · "),
    link: linkTo(keys, state),
  });
  const since = (atMs: number): string => t.since(format.dateTime(atMs));
  const keysOf = (hosts: readonly FleetHost[]): string[] => hosts.map(({ key }) => key);
  const outages = fleet.outages.slice(0, OUTAGES_MAX);
  const inOutage = new Set(outages.flatMap(({ keys }) => keys));
  const others = fleet.hosts.filter((host) => isTroubled(host) && !inOutage.has(host.key));
  const problems = outages.map(({ keys, common, commonCount, sinceMs }) =>
    problem("bad", t.silent(keys.length, common, commonCount), keys, "down", [since(Number(sinceMs))]),
  );
  for (const state of STATES) {
    const hosts = others.filter((host) => conditionOf(host) === state);
    if (hosts.length === 0) continue;
    const reasons = [...new Set(hosts.map(({ reason }) => reasonText(hostText, reason)))].filter(Boolean);
    const sinceMs = hosts.reduce((first, host) => Math.min(first, host.sinceMs), Number.POSITIVE_INFINITY);
    const title = t.inState(hosts.length, hostText.states[state]);
    problems.push(
      problem(state === "down" ? "bad" : "warning", title, keysOf(hosts), state, [
        ...reasons,
        since(sinceMs),
      ]),
    );
  }
  const old = fleet.hosts.filter((host) => hasOnlyOldData(host, usage));
  if (old.length > 0) problems.push(problem("waiting", t.oldData(old.length), keysOf(old), "registered", []));
  if (alarm === undefined) return problems;
  const title = t.guard(Number(alarm.failing), Number(alarm.watched));
  return [
    { area: "hosts", tone: "bad", title, detail: t.guardDetail, link: { to: "/hosts" }, mayForceDown: true },
    ...problems,
  ];
}

/** One problem for each rule. A host that is down is listed with the hosts, and not again with its alert. */
function alertProblems({ fleet, alerts }: ProblemInputs, { t, format }: Wording): Problem[] {
  const down = new Set(fleet?.hosts.filter(({ state }) => state === "down").map(({ key }) => key));
  const listed = alerts.filter(
    ({ labels, hostId }) => !(labels.alertname === "HostDown" && down.has(hostId)),
  );
  const rank = ([alert]: readonly Alert[]): number => PROBLEM_TONES.indexOf(toneOfAlert(alert!.labels));
  const rules = [
    ...Map.groupBy(listed, ({ labels }) => `${labels.severity} ${labels.alertname}`).values(),
  ].sort((a, b) => rank(a) - rank(b));
  const problems = rules.slice(0, RULES_MAX).map((all): Problem => {
    const first = all.reduce((a, b) => (b.firedAtMs < a.firedAtMs ? b : a));
    const { alertname = "" } = first.labels;
    const hosts = shortList([...new Set(all.map(({ hostId }) => hostId))].filter(Boolean).sort(), t);
    const subject = (all.length === 1 && first.annotations.summary) || hosts;
    return {
      area: "alerts",
      tone: toneOfAlert(first.labels),
      title: t.alertCount(alertname, all.length),
      detail: [subject, t.since(format.dateTime(Number(first.firedAtMs)))].filter(Boolean).join(" · "),
      link: all.length === 1 ? alertPage(first) : { to: "/alerts", params: { q: alertname } },
    };
  });
  const rest = rules.slice(RULES_MAX).flat();
  if (rest.length === 0) return problems;
  const tone = toneOfAlert(rest[0]!.labels);
  return [
    ...problems,
    { area: "alerts", tone, title: t.moreAlerts(rest.length), detail: "", link: { to: "/alerts" } },
  ];
}

function pendingNotice({ pending }: ProblemInputs, { t }: Wording): Problem[] {
  if (pending.length === 0) return [];
  const detail = shortList([...new Set(pending.map(({ labels }) => labels.alertname ?? ""))], t);
  const link = { to: "/alerts", params: { state: "pending" } };
  return [{ area: "alerts", tone: "waiting", title: t.pending(pending.length), detail, link }];
}

function intakeProblems({ status }: ProblemInputs, { t, format }: Wording): Problem[] {
  const place = { area: "data", tone: "warning", link: { to: "/settings/intake" } } as const;
  const share =
    Number(status?.intake?.bytesInFlight ?? 0) /
    (Number(status?.intake?.bytesInFlightMax ?? 0) || Number.POSITIVE_INFINITY);
  if (share <= IN_FLIGHT_HIGH) return [];
  return [{ ...place, title: t.storeBehind, detail: t.storeBehindDetail(format.value(share, "ratio")) }];
}

function capitalised(text: string): string {
  // A text may begin with the name of a host or a key, which stays as it is.
  return /^[a-z]+\b(?![-.\w]| ?\p{Script=Han})/u.test(text) ? text[0]!.toUpperCase() + text.slice(1) : text;
}
