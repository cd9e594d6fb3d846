/**
 * Wire-compatible variants of the ingestion requests. Their reports are declared as bytes, so a server can scan them without
 * decoding.
 *
 * @packageDocumentation
 */
export * from "./gen/mon/wire/v1/batch_pb.ts";
