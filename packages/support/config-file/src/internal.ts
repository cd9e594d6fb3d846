/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { ConfigSection } from "./config-section.ts";
export { ConfigError, type ConfigProblem, fileProblem } from "./errors.ts";
export type { FileReference, Finding, FindingKind } from "./findings.ts";
export type {
  Authorization,
  HttpClientConfig,
  OAuth2Config,
  ProxyConfig,
  Secret,
  TlsConfig,
} from "./http.ts";
export { readHttpClientConfig, readSecret, readTlsConfig, readUrl } from "./http-section.ts";
export { hasPrometheusRule, kubernetesObjectProblem } from "./kubernetes-object.ts";
export type { Origin } from "./origin.ts";
export { oneLine, redacted, shownKind, shownName, shownValue, withoutUrlSecrets } from "./shown-value.ts";
export { EncodingError, pemOf, textOf } from "./text.ts";
export { explainYamlError, oddityOf, parseYaml, stringScalars, yamlValueOf } from "./yaml.ts";
