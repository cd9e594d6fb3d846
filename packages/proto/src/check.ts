/**
 * Validates untrusted messages before they are decoded: it limits the number of objects that decoding would create, and checks
 * each field against the schema.
 *
 * @packageDocumentation
 */

export { MessageError, type MessageErrorCode } from "@mon/base";
export { checkBinary } from "./check/binary-check.ts";
export { messageFromJson } from "./check/json-message.ts";
export { type JsonKind, JsonReader, shownText } from "./check/json-reader.ts";
export { type Instant, instantFromRfc3339 } from "./check/rfc3339.ts";
