/**
 * Validates untrusted messages before they are decoded: it limits the number of objects that decoding would create, and checks
 * each field against the schema.
 *
 * @packageDocumentation
 */

export { MessageError, type MessageErrorCode } from "@mon/base/internal";
export { checkBinary } from "./check/binary-check.ts";
export { messageFromJson } from "./check/json-message.ts";
