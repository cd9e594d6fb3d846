import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { compileAlertMatchers, type Relabel } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import {
  type Alert,
  AlertSchema,
  AlertState,
  type PreviewSilenceResponseSchema,
  type RuleGroup,
  RuleGroupSchema,
} from "@mon/proto";
import type { Matcher } from "@mon/store";
import type { AllAlerts, GroupMessage } from "../alert-directory.ts";
import { identityOf } from "./history-message.ts";

const previewedMax = 100;

/** Adds the fingerprint and host id to each alert, which peers do not send. */
export function identifiedGroups(given: readonly GroupMessage[]): RuleGroup[] {
  const groups = given.map((group) => create(RuleGroupSchema, group));
  for (const alert of groups.flatMap(({ rules }) => rules).flatMap(({ alerts }) => alerts)) identify(alert);
  return groups;
}

/** Like {@link identifiedGroups}, for posted alerts. */
export function identifiedAlerts(posted: AllAlerts["posted"]): Alert[] {
  return posted.map((alert) => identify(create(AlertSchema, alert)));
}

function identify(alert: Alert): Alert {
  return Object.assign(alert, identityOf(Labels.from(Object.entries(alert.labels))));
}

/** Returns the pending and firing alerts of all groups, and the posted ones that fire. */
export function activeAlerts(groups: readonly GroupMessage[], posted: AllAlerts["posted"]): Alert[] {
  return identifiedGroups(groups)
    .flatMap(({ rules }) => rules.flatMap((rule) => rule.alerts))
    .concat(identifiedAlerts(posted))
    .filter(({ state }) => state !== AlertState.RESOLVED);
}

/** Returns the alerts whose outgoing labels satisfy all matchers. @throws {ConnectError} as {@link matcherOf} */
export function matchingAlerts(
  alerts: readonly Alert[],
  matchers: readonly Matcher[],
  relabel: Relabel,
): Alert[] {
  const matches = matcherOf(matchers);
  return alerts.filter((alert) => {
    const labels = Labels.from(Object.entries(alert.labels));
    return matches(alert.posted ? labels : (relabel(labels) ?? labels));
  });
}

/** Answers `AlertService.PreviewSilence`. */
export function previewSilence(
  { groups, posted, missingBrokerIds }: AllAlerts,
  matchers: readonly Matcher[],
  relabel: Relabel,
): MessageInitShape<typeof PreviewSilenceResponseSchema> {
  const alerts = matchingAlerts(activeAlerts(groups, posted), matchers, relabel);
  return {
    alerts: alerts.slice(0, previewedMax),
    count: alerts.length,
    missingBrokerIds: [...missingBrokerIds],
  };
}

/** Returns a function that tests an alert's labels against a silence's matchers. @throws {ConnectError} INVALID_ARGUMENT */
export function matcherOf(matchers: readonly Matcher[]): (labels: Labels) => boolean {
  if (matchers.length === 0)
    throw new ConnectError("a silence needs at least one matcher", Code.InvalidArgument);
  try {
    return compileAlertMatchers(matchers);
  } catch (error) {
    throw ConnectError.from(error, Code.InvalidArgument);
  }
}
