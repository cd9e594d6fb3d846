/**
 * Re-exports `@mon/config-file/text`, which new code should import.
 *
 * @packageDocumentation
 */
export { EncodingError, oddityOf, pemOf, textOf } from "@mon/config-file/text";
