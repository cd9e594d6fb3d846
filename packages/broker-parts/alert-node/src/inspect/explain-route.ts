import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { explainRoute, type Routing, type TargetLabels } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { AlertState, type ExplainRouteRequest, type ExplainRouteResponseSchema, RuleKind } from "@mon/proto";
import type { AlertsRequest, AllAlerts } from "../alert-directory.ts";
import { alertFromMessage } from "../routing/sync-messages.ts";
import type { SilencesDeps } from "../silences.ts";
import { completeLabels } from "./complete-labels.ts";
import { alertingRuleFrom } from "./find-alert.ts";
import { activeAlerts, identifiedGroups } from "./present-alerts.ts";

interface ExplainRouteDeps extends SilencesDeps {
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly routingProblems: () => readonly string[];
  readonly targetLabels: TargetLabels;
}

/** Bounds the work of matching the labels against each route's regular expressions. */
const labelCharactersMax = 65_536;
const timestampMsMax = Date.UTC(10_000);

/** Answers `AlertService.ExplainRoute`. */
export async function explainAlertRoute(
  deps: ExplainRouteDeps,
  routing: Routing,
  request: ExplainRouteRequest,
): Promise<MessageInitShape<typeof ExplainRouteResponseSchema>> {
  const pairs = Object.entries(request.labels);
  const { length } = pairs.flat().join("");
  if (length > labelCharactersMax)
    throw new ConnectError(
      `expected labels of at most ${labelCharactersMax} characters, got ${length}`,
      Code.InvalidArgument,
    );
  if (request.atMs < 0 || request.atMs >= timestampMsMax)
    throw new ConnectError(
      `expected at_ms to be in the years 1970 to 9999, got ${request.atMs}`,
      Code.InvalidArgument,
    );
  const { groups, posted, missingBrokerIds } = await deps.all({ loadRules: true });
  const completed = request.completeLabels
    ? await completeLabels(pairs, {
        active: activeAlerts(groups, posted).map(alertFromMessage),
        rules: identifiedGroups(groups)
          .flatMap(({ rules }) => rules.filter(({ kind }) => kind === RuleKind.ALERTING))
          .map(alertingRuleFrom),
        targetLabels: async (labels) => (await deps.targetLabels([labels], deps.now()))[0] ?? Labels.empty,
      })
    : undefined;
  const explanation = explainRoute(routing, completed?.labels ?? Labels.from(pairs), {
    annotations: completed?.annotations,
    atMs: Number(request.atMs) || deps.now(),
    firing: activeAlerts(groups, posted)
      .filter(({ state }) => state === AlertState.FIRING)
      .map((alert) => ({ ...alertFromMessage(alert), isPosted: alert.posted })),
    silences: deps.agreement.machine.silences,
  });
  return {
    ...explanation,
    labelNotes: completed?.notes ?? [],
    alertmanagers: [...deps.config().alertmanagers],
    missingBrokerIds: [...missingBrokerIds],
    problems: [...deps.routingProblems()],
  };
}
