import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Alert, RuleStatus } from "@mon/alerts";
import type { Acknowledgement } from "@mon/alerts/internal";
import { formatDuration } from "@mon/config";
import {
  type AlertAcknowledgementSchema,
  type AlertRuleSchema,
  type AlertSchema,
  AlertState,
  RuleKind,
} from "@mon/proto";

const states = {
  pending: AlertState.PENDING,
  firing: AlertState.FIRING,
  resolved: AlertState.RESOLVED,
} as const;

/** What holds an alert's notifications back. */
export interface AlertMarks {
  readonly silenced?: boolean;
  readonly inhibited?: boolean;
  readonly acknowledgement?: Acknowledgement | undefined;
}

/** Adds a note to a rule's `lastError` if it has missed an evaluation. Its alerts are left unchanged. */
export function withLateness(status: RuleStatus, intervalMs: number, nowMs: number): RuleStatus {
  const ageMs = nowMs - status.evaluatedAtMs;
  if (status.health === "unknown" || ageMs <= 2 * intervalMs) return status;
  const late = `its group is late: the last result is ${formatDuration(ageMs - (ageMs % 1_000))} old`;
  return { ...status, lastError: status.lastError === "" ? late : `${late}; ${status.lastError}` };
}

/** Converts a rule's status to its API message. */
export function ruleMessage(
  { rule, health, lastError, evaluatedAtMs, durationMs, cost, alerts }: RuleStatus,
  marksOf: (alert: Alert) => AlertMarks,
  unmatchedSelectors: readonly string[] = [],
): MessageInitShape<typeof AlertRuleSchema> {
  const common = {
    name: rule.name,
    query: rule.query,
    health,
    lastError,
    unmatchedSelectors: [...unmatchedSelectors],
    durationMs,
    ...(cost && { samplesRead: BigInt(cost.samples), cpuMs: cost.cpuMs }),
    labels: Object.fromEntries(rule.labels),
    evaluatedAtMs: BigInt(evaluatedAtMs),
  };
  if (rule.kind === "recording") return { ...common, kind: RuleKind.RECORDING };
  return {
    ...common,
    kind: RuleKind.ALERTING,
    forMs: BigInt(rule.forMs),
    keepFiringForMs: BigInt(rule.keepFiringForMs),
    annotations: Object.fromEntries(rule.annotations),
    alerts: alerts.map((alert) => alertMessage(alert, marksOf(alert))),
  };
}

/** Converts an alert to its API message. */
export function alertMessage(alert: Alert, marks: AlertMarks = {}): MessageInitShape<typeof AlertSchema> {
  const { labels, annotations, state, value, activeAtMs, firedAtMs, keepFiringSinceMs, resolvedAtMs } = alert;
  const { silenced = false, inhibited = false, acknowledgement } = marks;
  return {
    value,
    silenced,
    inhibited,
    ...(acknowledgement && { acknowledgement: acknowledgementMessage(acknowledgement) }),
    ...(alert.posted && { posted: true, generatorUrl: alert.posted.generatorUrl }),
    state: states[state],
    labels: Object.fromEntries(labels),
    annotations: Object.fromEntries(annotations),
    activeAtMs: BigInt(activeAtMs),
    firedAtMs: BigInt(firedAtMs ?? 0),
    keepFiringSinceMs: BigInt(keepFiringSinceMs ?? 0),
    resolvedAtMs: BigInt(resolvedAtMs ?? 0),
  };
}

function acknowledgementMessage({
  createdBy,
  createdAtMs,
  comment,
  changedBy = "",
}: Acknowledgement): MessageInitShape<typeof AlertAcknowledgementSchema> {
  return { createdBy, comment, changedBy, createdAtMs: BigInt(createdAtMs) };
}
