/** Re-exports everything that needs the PromQL engine. It is loaded once a broker serves, so that the broker starts faster. */

export { evaluateTask } from "@mon/query-node";
export { findChanges } from "../changes/change-call.ts";
export { answerClean, answerDelete } from "../delete/delete-answer.ts";
export { deleteCall } from "../delete/delete-call.ts";
export { answerExport } from "../export/export-answer.ts";
export { exportCall } from "../export/export-call.ts";
export { queryHostDetails } from "../services/host-details.ts";
export { queryHostResources } from "../services/host-resources.ts";
export { findMachineHosts } from "../services/machine-hosts.ts";
export { getUsage } from "../usage/usage-call.ts";
export { answer } from "./answer.ts";
export { evaluate } from "./evaluate-call.ts";
export { answerFederation } from "./federation.ts";
