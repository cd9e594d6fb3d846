/** The modules that a broker imports lazily, as one chunk, so that it starts faster. */
export { parseRuleFile } from "@mon/alerts";
export { acknowledgeAlerts, unacknowledgeAlerts } from "./acknowledgements.ts";
export { AlertEngine } from "./alert-engine.ts";
export { answerAlerts } from "./alert-routes.ts";
export { ApiServer } from "./api-v2/api-server.ts";
export { problemsOfAlertFiles, problemsOfRoutingFile } from "./check-alert-files.ts";
export { editRule } from "./edit-rule.ts";
export { withHostStates } from "./host-states.ts";
export { explainAlertRoute } from "./inspect/explain-route.ts";
export { getAlert } from "./inspect/get-alert.ts";
export { listAlertHistory } from "./inspect/list-history.ts";
export { activeAlerts, identifiedGroups, previewSilence } from "./inspect/present-alerts.ts";
export { replayRule } from "./inspect/replay-rule.ts";
export { withMutedTargets } from "./muted-targets.ts";
export { Recorder } from "./recorder.ts";
export { Notifier } from "./routing/notifier.ts";
export { StoredRuleStore } from "./stored-rule-store.ts";
export { createTargetLabels } from "./target-labels.ts";
