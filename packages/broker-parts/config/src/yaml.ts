/**
 * Re-exports `@mon/config-file/yaml`, which new code should import.
 *
 * @packageDocumentation
 */
export { parseYaml, type YamlOptions } from "@mon/config-file/yaml";
