import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { Labels } from "@mon/promql";
import { AlertState, type PreviewSilenceResponseSchema, type RuleGroup, RuleGroupSchema } from "@mon/proto";
import { compileMatchers, type Matcher } from "@mon/store";
import type { AllAlerts, GroupMessage } from "../alert-directory.ts";
import { identityOf } from "./history-message.ts";

const previewedMax = 100;

/**
 * Adds the fingerprint and host id to each alert. The broker that serves the call does this, because older peers send
 * neither.
 */
export function identifiedGroups(given: readonly GroupMessage[]): RuleGroup[] {
  const groups = given.map((group) => create(RuleGroupSchema, group));
  for (const alert of groups.flatMap(({ rules }) => rules).flatMap(({ alerts }) => alerts))
    Object.assign(alert, identityOf(Labels.from(Object.entries(alert.labels))));
  return groups;
}

/** Answers `AlertService.PreviewSilence`. */
export function previewSilence(
  { groups, missingBrokerIds }: AllAlerts,
  matchers: readonly Matcher[],
): MessageInitShape<typeof PreviewSilenceResponseSchema> {
  const matches = matcherOf(matchers);
  const alerts = identifiedGroups(groups)
    .flatMap(({ rules }) => rules.flatMap((rule) => rule.alerts))
    .filter(({ state, labels }) => state !== AlertState.RESOLVED && matches(labels));
  return {
    alerts: alerts.slice(0, previewedMax),
    count: alerts.length,
    missingBrokerIds: [...missingBrokerIds],
  };
}

/** Returns a function that tests an alert's labels against a silence's matchers. @throws {ConnectError} INVALID_ARGUMENT */
export function matcherOf(
  matchers: readonly Matcher[],
): (labels: Readonly<Record<string, string>>) => boolean {
  if (matchers.length === 0)
    throw new ConnectError("a silence needs at least one matcher", Code.InvalidArgument);
  try {
    const compiled = compileMatchers(matchers);
    return (labels) =>
      compiled.matchesSeries({
        name: "",
        labels: Object.entries(labels).map(([name, value]) => ({ name, value })),
      });
  } catch (error) {
    throw ConnectError.from(error, Code.InvalidArgument);
  }
}
