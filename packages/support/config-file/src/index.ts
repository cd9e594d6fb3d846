/**
 * Errors in a program's configuration, and how their messages show values: on one bounded line, without secrets. The subpaths
 * `text` and `yaml` read the files.
 *
 * @packageDocumentation
 */
export { ConfigError, type ConfigErrorCode, type ConfigProblem, fileProblem } from "./errors.ts";
export type { Origin } from "./origin.ts";
export { oneLine, redacted, shownKind, shownName, shownValue, withoutUrlSecrets } from "./shown-value.ts";
