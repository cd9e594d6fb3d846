/**
 * Reads the configuration files of Prometheus and Alertmanager. This subpath is for mon's own packages, and is not part of the API.
 *
 * @packageDocumentation
 */
export { ConfigSection } from "./config-section.ts";
export type { FileReference, Finding, FindingKind } from "./findings.ts";
export { readHttpClientConfig, readSecret, readTlsConfig, readUrl } from "./http-section.ts";
export { hasPrometheusRule, kubernetesObjectProblem } from "./kubernetes-object.ts";
