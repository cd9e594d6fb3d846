import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Relabel } from "@mon/alerts/internal";
import { fingerprintOf, watchedQuery } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import type { GetAlertRequest, GetAlertResponseSchema } from "@mon/proto";
import type { AlertAgreement } from "../agreement.ts";
import type { AlertsRequest, AllAlerts } from "../alert-directory.ts";
import { testAlert } from "../notifiers/test-alert.ts";
import { alertMessage } from "../rule-group-message.ts";
import { silenceMessage } from "../silence-message.ts";
import { alertingRuleFrom, type FindAlertDeps, findAlert } from "./find-alert.ts";
import { periodMessage } from "./history-message.ts";
import { identifiedAlerts, identifiedGroups, matcherOf } from "./present-alerts.ts";

/** The dependencies of {@link getAlert}. */
export interface GetAlertDeps extends FindAlertDeps {
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly agreement: AlertAgreement;
  readonly relabel: Relabel;
  /** The ids of all brokers of the cluster. */
  readonly brokerIds: () => readonly string[];
}

const periodsMax = 1_000;

/** Answers `AlertService.GetAlert`. */
export async function getAlert(
  deps: GetAlertDeps,
  request: GetAlertRequest,
  gone: AbortSignal,
): Promise<MessageInitShape<typeof GetAlertResponseSchema>> {
  const { fingerprint } = request;
  if (!/^[0-9a-f]{16}$/.test(fingerprint)) {
    const message = `expected fingerprint to be 16 hexadecimal digits, got ${JSON.stringify(fingerprint.slice(0, 40))}`;
    throw new ConnectError(message, Code.InvalidArgument);
  }
  const nowMs = deps.now();
  const atMs = request.atMs > 0n ? Math.min(Number(request.atMs), nowMs) : nowMs;
  // The link in a test notification leads here too.
  const tests = deps.brokerIds().map((id) => testAlert(id, atMs));
  const test = tests.find(({ labels }) => fingerprintOf(labels) === fingerprint);
  if (test !== undefined)
    return {
      alert: { ...alertMessage({ ...test, state: "resolved", resolvedAtMs: atMs }), fingerprint },
    };

  const { groups, posted, missingBrokerIds, gaps } = await deps.all({ loadRules: true });
  const silencesOf = (sent: Labels) =>
    deps.agreement.machine.silences.filter(({ matchers }) => matcherOf(matchers)(sent)).map(silenceMessage);
  const found = identifiedAlerts(posted).find((each) => each.fingerprint === fingerprint);
  if (found !== undefined)
    return { alert: found, silences: silencesOf(Labels.from(Object.entries(found.labels))) };

  const rules = identifiedGroups(groups).flatMap((group) => group.rules.map((rule) => ({ group, rule })));
  const { alert, labels, placed, periods, missing } = await findAlert(
    deps,
    { rules, fingerprint, atMs },
    gone,
  );
  const watched = placed && watchedQuery(alertingRuleFrom(placed.rule), labels);
  return {
    alert,
    ...(placed && { group: { ...placed.group, rules: [{ ...placed.rule, alerts: [] }] } }),
    periods: periods.slice(-periodsMax).map(periodMessage),
    watchedQuery: watched?.query ?? "",
    thresholds: (watched?.thresholds ?? []).map(({ value, ...rest }) => ({
      ...rest,
      ...(value !== undefined && { value }),
    })),
    silences: silencesOf(deps.relabel(labels) ?? labels),
    missing: [...missingBrokerIds.map((id) => `broker ${id} does not answer`), ...gaps, ...missing],
  };
}
