import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Alert } from "@mon/alerts";
import type { Acknowledgement, AcknowledgementChange, Relabel } from "@mon/alerts/internal";
import { fingerprintOf } from "@mon/alerts/internal";
import {
  type AcknowledgeAlertsRequest,
  type AcknowledgeAlertsResponseSchema,
  AlertAcknowledgementSchema,
  type Alert as AlertMessage,
  AlertState,
  type UnacknowledgeAlertsRequest,
  type UnacknowledgeAlertsResponseSchema,
} from "@mon/proto";
import type { AlertAgreement } from "./agreement.ts";
import type { AlertsRequest, AllAlerts } from "./alert-directory.ts";
import { activeAlerts, matchingAlerts } from "./inspect/present-alerts.ts";
import { refusing } from "./refusing.ts";
import { matchersFrom } from "./silence-message.ts";
import type { SilencesDeps } from "./silences.ts";

interface AcknowledgementDeps extends SilencesDeps {
  readonly all: (request: AlertsRequest) => Promise<AllAlerts>;
  readonly relabel: Relabel;
}

/** Returns the acknowledgement of a firing alert, unless it was for an earlier occurrence. */
export function acknowledgementOf(agreement: AlertAgreement, alert: Alert): Acknowledgement | undefined {
  const stored = storedFor(agreement, alert);
  return alert.state === "firing" && stored !== undefined && stored.activeAtMs >= alert.activeAtMs
    ? stored
    : undefined;
}

/** Frees the space of the acknowledgements that no longer apply to these alerts. It never rejects. */
export async function removeEndedAcknowledgements(
  agreement: AlertAgreement,
  alerts: readonly Alert[],
): Promise<void> {
  const ended = alerts.flatMap((alert) => {
    const stored = storedFor(agreement, alert);
    if (
      stored === undefined ||
      alert.unconfirmed ||
      (alert.resolvedAtMs ?? alert.activeAtMs) <= stored.activeAtMs
    )
      return [];
    return [{ fingerprint: stored.fingerprint, activeAtMs: stored.activeAtMs }];
  });
  // Without a majority they stay until a later call, and have no effect meanwhile.
  if (ended.length > 0) await propose(agreement, { type: "unacknowledge", alerts: ended }).catch(() => {});
}

/** Answers `AlertService.AcknowledgeAlerts`. */
export async function acknowledgeAlerts(
  deps: AcknowledgementDeps,
  request: AcknowledgeAlertsRequest,
  changedBy?: string,
): Promise<MessageInitShape<typeof AcknowledgeAlertsResponseSchema>> {
  const { createdBy, comment } = request;
  const { alerts, missingBrokerIds } = await selectAlerts(deps, request);
  const acknowledgement = create(AlertAcknowledgementSchema, {
    createdBy,
    comment,
    changedBy: changedBy ?? "",
    createdAtMs: BigInt(deps.now()),
  });
  await propose(deps.agreement, {
    type: "acknowledge",
    alerts: alerts.map(occurrenceOf),
    createdBy,
    comment,
    changedBy,
  });
  return {
    alerts: alerts.map((alert) => ({ ...alert, acknowledgement })),
    missingBrokerIds,
    problems: deps
      .config()
      .alertmanagers.map(
        (url) => `Alertmanager ${url} still repeats its notifications: a silence stops those`,
      ),
  };
}

/** Answers `AlertService.UnacknowledgeAlerts`. */
export async function unacknowledgeAlerts(
  deps: AcknowledgementDeps,
  request: UnacknowledgeAlertsRequest,
): Promise<MessageInitShape<typeof UnacknowledgeAlertsResponseSchema>> {
  const { alerts, missingBrokerIds } = await selectAlerts(deps, request);
  // Brokers may disagree on when an alert became active, so this removes the acknowledgement of any occurrence.
  const occurrences = alerts.map(({ fingerprint }) => ({ fingerprint, activeAtMs: Number.MAX_SAFE_INTEGER }));
  await propose(deps.agreement, { type: "unacknowledge", alerts: occurrences });
  return { alerts: alerts.map(({ acknowledgement: _, ...alert }) => alert), missingBrokerIds };
}

async function selectAlerts(
  { all, relabel }: AcknowledgementDeps,
  { fingerprint, matchers }: Pick<UnacknowledgeAlertsRequest, "fingerprint" | "matchers">,
): Promise<{ alerts: AlertMessage[]; missingBrokerIds: string[] }> {
  if (fingerprint === "" && matchers.length === 0)
    throw new ConnectError("the request selects no alert: set fingerprint or matchers", Code.InvalidArgument);
  const { groups, posted, missingBrokerIds } = await all({ loadRules: true });
  const firing = activeAlerts(groups, posted).filter(
    (alert) => alert.state === AlertState.FIRING && (fingerprint === "" || alert.fingerprint === fingerprint),
  );
  const alerts = matchers.length === 0 ? firing : matchingAlerts(firing, matchersFrom(matchers), relabel);
  if (alerts.length > 0) return { alerts, missingBrokerIds: [...missingBrokerIds] };
  const doubt = missingBrokerIds.map((id) => `; broker ${id} does not answer`).join("");
  throw new ConnectError(`no firing alert matches${doubt}`, doubt === "" ? Code.NotFound : Code.Unavailable);
}

function storedFor(
  { machine: { acknowledgements } }: AlertAgreement,
  alert: Alert,
): Acknowledgement | undefined {
  // Usually there are none, and then no fingerprints need to be computed.
  return acknowledgements.size > 0
    ? acknowledgements.get(fingerprintOf(alert.ruleLabels ?? alert.labels))
    : undefined;
}

function occurrenceOf({ fingerprint, activeAtMs }: AlertMessage): AcknowledgementChange["alerts"][number] {
  return { fingerprint, activeAtMs: Number(activeAtMs) };
}

async function propose(agreement: AlertAgreement, change: AcknowledgementChange): Promise<void> {
  await refusing(Code.InvalidArgument, () => agreement.propose(change));
}
