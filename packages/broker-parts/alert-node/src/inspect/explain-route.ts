import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { explainRoute, type Routing } from "@mon/alerts/internal/routing";
import { Labels } from "@mon/promql";
import { AlertState, type ExplainRouteRequest, type ExplainRouteResponseSchema } from "@mon/proto";
import type { AlertsRequest, AllAlerts } from "../alert-directory.ts";
import { alertFromMessage } from "../routing/sync-messages.ts";
import type { SilencesDeps } from "../silences.ts";
import { activeAlerts } from "./present-alerts.ts";

interface ExplainRouteDeps extends SilencesDeps {
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly routingProblems: () => readonly string[];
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
  const { groups, missingBrokerIds } = await deps.all({ loadRules: true });
  const explanation = explainRoute(routing, Labels.from(pairs), {
    atMs: Number(request.atMs) || deps.now(),
    firing: activeAlerts(groups)
      .filter(({ state }) => state === AlertState.FIRING)
      .map(alertFromMessage),
    silences: deps.agreement.machine.silences,
  });
  return {
    ...explanation,
    alertmanagers: [...deps.config().alertmanagers],
    missingBrokerIds: [...missingBrokerIds],
    problems: [...deps.routingProblems()],
  };
}
