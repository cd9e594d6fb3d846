export { additionsOf, adoptOwnFiles } from "./adoption.ts";
export { answered } from "./answered.ts";
export { backupOf, type CollectionBackup } from "./backup.ts";
export { LocalLog, LocalPart } from "./local-log.ts";
export type { AnyPart, OpenPart, PartOutcome, ReplicatedPart, SharedLog } from "./part.ts";
export { alertCollections, alertsPart, decodeItems, encodeItems } from "./parts/alerts.ts";
export { boardsPart } from "./parts/boards.ts";
export {
  type ConfigCommand,
  type ConfigState,
  configPart,
  decodeSettings,
  settingsCollection,
} from "./parts/config.ts";
export { electionsPart } from "./parts/elections.ts";
export {
  externalLabelsPart,
  type LabelPairs,
  type OwnLabels,
  type RecordLabels,
} from "./parts/external-labels.ts";
export { decodeHosts, encodeHosts, hostsPart } from "./parts/hosts.ts";
export { type LabelChange, labelChangePart } from "./parts/label-change.ts";
export { type TokenCommand, tokensPart } from "./parts/tokens.ts";
export { replicatedParts, scalingPart, sharedParts } from "./parts.ts";
export { type UnusedFile, UnusedFiles } from "./unused-files.ts";
