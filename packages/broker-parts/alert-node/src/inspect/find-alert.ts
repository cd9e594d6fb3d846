import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  type Alert,
  type AlertingRule,
  GroupEvaluator,
  type RuleStore,
  type TemplateSettings,
} from "@mon/alerts";
import {
  type AlertPeriod,
  alertSeries,
  canProduce,
  fingerprintOf,
  includesLabels,
  isStarterAlert,
  queryVector,
  readAlertHistory,
} from "@mon/alerts/internal";
import type { AlertsConfig } from "@mon/config";
import { Labels } from "@mon/promql";
import { isLabelName } from "@mon/promql/internal";
import {
  type Alert as AlertMessage,
  type AlertRule,
  type AlertSchema,
  AlertState,
  type RuleGroup,
  RuleKind,
} from "@mon/proto";
import { externalLabelsOf } from "../outgoing-labels.ts";
import { alertMessage } from "../rule-group-message.ts";
import { identityOf } from "./history-message.ts";
import { type LimitedRead, type ReadLimits, withRead } from "./limited-read.ts";

/** The dependencies of {@link findAlert}. */
export interface FindAlertDeps {
  readonly reads: ReadLimits;
  readonly externalUrl: () => string;
  readonly config: () => Pick<AlertsConfig, "externalLabels">;
  readonly now: () => number;
}

/** A rule in its group. */
interface Placed {
  readonly group: RuleGroup;
  readonly rule: AlertRule;
}

/** An alert as of the requested period, with its rule and history. */
interface Found {
  readonly alert: MessageInitShape<typeof AlertSchema>;
  readonly labels: Labels;
  readonly placed: Placed | undefined;
  readonly periods: readonly AlertPeriod[];
  readonly missing: readonly string[];
}

const hourMs = 3_600_000;
/** The history reaches this far before and after the requested period. */
const historyMs = 7 * 24 * hourMs;
/** The store has no index of fingerprints, so it is searched in growing windows around the requested time. */
const searchWindowsMs = [hourMs, historyMs, Number.POSITIVE_INFINITY];

/** The alert to find, and the rules that may have produced it. */
interface Search {
  readonly rules: readonly Placed[];
  readonly fingerprint: string;
  readonly atMs: number;
}

/** Finds an alert in the memory of the brokers or in the store. @throws {ConnectError} NOT_FOUND, and as {@link withRead} */
export async function findAlert(deps: FindAlertDeps, search: Search, gone: AbortSignal): Promise<Found> {
  const present = presentAlert(search);
  try {
    const found = await withRead(deps.reads, gone, (read) => findStored(deps, search, present, read));
    if (found !== undefined) return found;
  } catch (error) {
    if (present === undefined) throw error;
    // An alert that reports a store failure must still be shown, although its history cannot be read.
    return { ...present, periods: [], missing: [ConnectError.from(error).rawMessage] };
  }
  throw new ConnectError(
    `no alert with the fingerprint ${search.fingerprint} is active or stored`,
    Code.NotFound,
  );
}

/** An alert that a broker has in memory: an active one, or one that has resolved recently. */
interface Present extends Pick<Found, "labels" | "placed"> {
  readonly alert: AlertMessage;
}

function presentAlert({ rules, fingerprint }: Search): Present | undefined {
  const all = rules.flatMap((placed) =>
    placed.rule.alerts
      .filter((alert) => alert.fingerprint === fingerprint)
      .map((alert) => ({ alert, placed, labels: Labels.from(Object.entries(alert.labels)) })),
  );
  return all.find(({ alert }) => alert.state === AlertState.FIRING) ?? all[0];
}

async function findStored(
  deps: FindAlertDeps,
  search: Search,
  present: Present | undefined,
  read: LimitedRead,
): Promise<Found | undefined> {
  const nowMs = deps.now();
  const seen = present ? { ...present, seenAtMs: search.atMs } : await searchStore(read, search, nowMs);
  if (seen === undefined) return undefined;
  const { labels, seenAtMs } = seen;
  const histories = await readAlertHistory(read.alertSource, {
    startMs: seenAtMs - historyMs,
    endMs: Math.min(seenAtMs + historyMs, nowMs),
    // Only classic label names are matched, because others may be stored in a converted form.
    matchers: [...labels]
      .filter(([label]) => isLabelName(label))
      .map(([label, value]) => ({ label, type: "=", value })),
  });
  const periods = histories.find((history) => history.labels.key === labels.key)?.periods ?? [];
  const period = periods.findLast(({ activeAtMs }) => activeAtMs <= search.atMs) ?? periods[0];
  const known = { labels, periods, missing: read.missing() };
  if (present !== undefined) {
    const isEarlier =
      period !== undefined && Math.max(period.activeAtMs, search.atMs) < present.alert.activeAtMs;
    if (!isEarlier) return { ...present, ...known };
  }
  if (period === undefined) return undefined;
  const candidates = search.rules.filter(
    ({ rule }) => rule.kind === RuleKind.ALERTING && canProduce(alertingRuleFrom(rule), labels),
  );
  const raised = await raisedAgain(
    candidates,
    { labels, atMs: period.firedAtMs ?? period.activeAtMs },
    read,
    { externalUrl: deps.externalUrl(), externalLabels: externalLabelsOf(deps.config()) },
  );
  const placed = raised?.placed ?? present?.placed ?? candidates[0];
  const plain = Object.entries(placed?.rule.annotations ?? {}).filter(([, text]) => !text.includes("{{"));
  // An open period that no broker has in memory belongs to a broker that does not answer, or to a Prometheus that sends its series.
  const isActive = period.isOpen && present === undefined && nowMs - period.endMs < hourMs;
  const alert: Alert = {
    ...period,
    labels,
    annotations: raised?.alert.annotations ?? new Map(plain),
    value: raised?.alert.value ?? Number.NaN,
    state: !isActive ? "resolved" : period.firedAtMs === undefined ? "pending" : "firing",
    keepFiringSinceMs: undefined,
    resolvedAtMs: isActive ? undefined : period.endMs,
  };
  return { ...known, placed, alert: { ...alertMessage(alert), ...identityOf(labels) } };
}

/** Searches the store for the label set with a fingerprint, and for one of its samples near the requested time. */
async function searchStore(
  { alertSource }: LimitedRead,
  { fingerprint, atMs }: Search,
  nowMs: number,
): Promise<{ readonly labels: Labels; readonly seenAtMs: number } | undefined> {
  const matchers = [{ label: "__name__", type: "=", value: alertSeries.active }] as const;
  for (const windowMs of searchWindowsMs) {
    const range = { afterMs: Math.max(0, atMs - windowMs), untilMs: Math.min(nowMs, atMs + windowMs) };
    for await (const batch of alertSource.select({ matchers, ...range, lastOnly: true })) {
      const found = batch.find(({ labels }) => fingerprintOf(labels.nameless) === fingerprint);
      const seenAtMs = found?.timestampsMs.at(-1);
      if (found !== undefined && seenAtMs !== undefined) return { labels: found.labels.nameless, seenAtMs };
    }
  }
  return undefined;
}

/** Recovers an alert's annotations and value, which are not stored, by evaluating the candidate rules at a past time. */
async function raisedAgain(
  candidates: readonly Placed[],
  { labels, atMs }: { readonly labels: Labels; readonly atMs: number },
  { source, options }: LimitedRead,
  settings: TemplateSettings,
): Promise<{ readonly placed: Placed; readonly alert: Alert } | undefined> {
  const store: RuleStore = {
    query: async (query, queryAtMs) => ({
      ...(await queryVector(source, query, queryAtMs, options)),
      missing: [],
    }),
    select: (request) => source.select(request),
    write: async () => {},
  };
  const deps = { store, settings, monotonicNow: () => 0 };
  for (const placed of candidates) {
    const group = {
      name: "",
      intervalMs: undefined,
      queryOffsetMs: 0,
      limit: 0,
      rules: [alertingRuleFrom(placed.rule)],
    };
    const evaluator = new GroupEvaluator(group, deps);
    await evaluator.evaluate(atMs);
    const alert =
      evaluator.alerts.find((one) => one.labels.key === labels.key) ??
      // A starter alert may also have had the labels of its host's targets.
      evaluator.alerts.find((one) => isStarterAlert(one) && includesLabels(labels, one.labels));
    if (alert !== undefined) return { placed, alert };
  }
  return undefined;
}

/** Converts an API rule message to an alerting rule. */
export function alertingRuleFrom(rule: AlertRule): AlertingRule {
  return {
    kind: "alerting",
    name: rule.name,
    query: rule.query,
    forMs: Number(rule.forMs),
    keepFiringForMs: Number(rule.keepFiringForMs),
    labels: Object.entries(rule.labels),
    annotations: Object.entries(rule.annotations),
  };
}
