import type { IncomingMessage, ServerResponse } from "node:http";
import { create } from "@bufbuild/protobuf";
import { formatNumber } from "@mon/promql";
import {
  type Alert,
  type AlertRule,
  AlertState,
  type RuleGroup,
  RuleGroupSchema,
  RuleKind,
} from "@mon/proto";
import { sendBody } from "@mon/rpc/internal";
import type { AllAlerts } from "./alert-directory.ts";

/** Writes the response of Prometheus's `/api/v1/rules` or `/api/v1/alerts`. */
export function answerAlerts(
  endpoint: "alerts" | "rules",
  { groups: given, missingBrokerIds }: AllAlerts,
  { url = "" }: IncomingMessage,
  response: ServerResponse,
): void {
  const groups = given.map((group) => create(RuleGroupSchema, group));
  const { searchParams } = new URL(url, "http://localhost");
  const data =
    endpoint === "rules"
      ? { groups: groupsData(groups, searchParams) }
      : { alerts: groups.flatMap(({ rules }) => rules.flatMap(alertsData)) };
  const warnings = missingBrokerIds.map((id) => `broker ${id} does not answer, and its rules are missing`);
  send(response, 200, { status: "success", data, ...(warnings.length > 0 && { warnings }) });
}

function send(response: ServerResponse, status: number, body: unknown): void {
  const headers = { "content-type": "application/json", "cache-control": "no-store" };
  sendBody(response, status, headers, JSON.stringify(body));
}

const kinds = { alert: RuleKind.ALERTING, record: RuleKind.RECORDING } as const;

function groupsData(groups: readonly RuleGroup[], parameters: URLSearchParams): unknown[] {
  const isWanted = (parameter: string, value: string): boolean => {
    const wanted = parameters.getAll(parameter);
    return wanted.length === 0 || wanted.includes(value);
  };
  const type = parameters.get("type");
  const kind = type === "alert" || type === "record" ? kinds[type] : undefined;
  return groups.flatMap(({ name, file, intervalMs, limit, rules }) => {
    if (!isWanted("rule_group[]", name) || !isWanted("file[]", file)) return [];
    const shown = rules.filter(
      (rule) => (kind === undefined || rule.kind === kind) && isWanted("rule_name[]", rule.name),
    );
    if (shown.length === 0 && rules.length > 0) return [];
    const lastMs = Math.max(0, ...rules.map(({ evaluatedAtMs }) => Number(evaluatedAtMs)));
    const durationMs = rules.reduce((sum, rule) => sum + rule.durationMs, 0);
    return [
      {
        name,
        file,
        limit,
        rules: shown.map(ruleData),
        interval: Number(intervalMs) / 1_000,
        evaluationTime: durationMs / 1_000,
        lastEvaluation: timeText(lastMs),
      },
    ];
  });
}

function ruleData(rule: AlertRule): unknown {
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
    alerts,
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
