import type { IncomingMessage, ServerResponse } from "node:http";
import { create } from "@bufbuild/protobuf";
import { formatNumber } from "@mon/promql/internal";
import { type Alert, type AlertRule, AlertState, RuleGroupSchema, RuleKind } from "@mon/proto";
import { sendBody } from "@mon/rpc";
import type { AllAlerts } from "./alert-directory.ts";
import { InvalidParameter, type RulesPage, selectRules } from "./rules-request.ts";

/** Writes the response of Prometheus's `/api/v1/rules` or `/api/v1/alerts`. */
export function answerAlerts(
  endpoint: "alerts" | "rules",
  { groups: given, missingBrokerIds, gaps }: AllAlerts,
  { url = "" }: IncomingMessage,
  response: ServerResponse,
): void {
  const groups = given.map((group) => create(RuleGroupSchema, group));
  const { searchParams } = new URL(url, "http://localhost");
  const warnings = missingBrokerIds
    .map((id) => `broker ${id} does not answer, and its rules are missing`)
    .concat(gaps);
  try {
    const data =
      endpoint === "rules"
        ? rulesData(selectRules(groups, searchParams))
        : { alerts: groups.flatMap(({ rules }) => rules.flatMap(alertsData)) };
    send(response, 200, { status: "success", data, ...(warnings.length > 0 && { warnings }) });
  } catch (error) {
    if (!(error instanceof InvalidParameter)) throw error;
    send(response, 400, { status: "error", errorType: "bad_data", error: error.message });
  }
}

function send(response: ServerResponse, status: number, body: unknown): void {
  const headers = { "content-type": "application/json", "cache-control": "no-store" };
  sendBody(response, status, headers, JSON.stringify(body));
}

function rulesData({ groups, excludesAlerts, nextToken }: RulesPage): unknown {
  return {
    groups: groups.map(({ group: { name, file, intervalMs, limit, rules: all }, rules }) => ({
      name,
      file,
      limit,
      rules: rules.map((rule) => ruleData(rule, excludesAlerts)),
      interval: Number(intervalMs) / 1_000,
      evaluationTime: all.reduce((sum, rule) => sum + rule.durationMs, 0) / 1_000,
      lastEvaluation: timeText(Math.max(0, ...all.map(({ evaluatedAtMs }) => Number(evaluatedAtMs)))),
    })),
    groupNextToken: nextToken,
  };
}

function ruleData(rule: AlertRule, excludesAlerts: boolean): unknown {
  const { name, query, labels, annotations, health, lastError } = rule;
  const common = {
    name,
    query,
    labels,
    health,
    ...(lastError !== "" && { lastError }),
    evaluationTime: rule.durationMs / 1_000,
    lastEvaluation: timeText(Number(rule.evaluatedAtMs)),
  };
  if (rule.kind === RuleKind.RECORDING) return { ...common, type: "recording" };
  const alerts = alertsData(rule);
  const isFiring = alerts.some(({ state }) => state === "firing");
  return {
    state: isFiring ? "firing" : alerts.length > 0 ? "pending" : "inactive",
    ...common,
    annotations,
    alerts: excludesAlerts ? null : alerts,
    type: "alerting",
    duration: Number(rule.forMs) / 1_000,
    keepFiringFor: Number(rule.keepFiringForMs) / 1_000,
  };
}

interface AlertData extends Pick<Alert, "annotations" | "labels"> {
  readonly state: "firing" | "pending";
  readonly activeAt: string;
  readonly keepFiringSince?: string;
  readonly value: string;
}

function alertsData({ alerts }: AlertRule): AlertData[] {
  return alerts.filter(({ state }) => state !== AlertState.RESOLVED).map(alertData);
}

function alertData({ labels, annotations, state, activeAtMs, keepFiringSinceMs, value }: Alert): AlertData {
  return {
    labels,
    annotations,
    state: state === AlertState.FIRING ? "firing" : "pending",
    activeAt: timeText(Number(activeAtMs)),
    ...(keepFiringSinceMs !== 0n && { keepFiringSince: timeText(Number(keepFiringSinceMs)) }),
    value: formatNumber(value),
  };
}

/** Formats a timestamp. 0 means "never" and becomes Go's zero time, as in Prometheus. */
function timeText(ms: number): string {
  return ms === 0 ? "0001-01-01T00:00:00Z" : new Date(ms).toISOString();
}
