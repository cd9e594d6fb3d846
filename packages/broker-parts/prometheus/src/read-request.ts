import type { LabelMatcher } from "@mon/promql";
import { MalformedRequest, ProtoReader } from "./proto-reader.ts";

/** One query of a remote read request. */
export interface ReadQuery {
  /** The start of the range, inclusive, in milliseconds since the Unix epoch. */
  readonly startMs: number;
  /** The end of the range, inclusive. */
  readonly endMs: number;
  readonly matchers: readonly LabelMatcher[];
}

/** The response types. `forms` lists them by their numbers in `prometheus.ReadRequest.ResponseType`. */
export type ReadForm = "samples" | "chunks";
const forms: readonly ReadForm[] = ["samples", "chunks"];

/** A `prometheus.ReadRequest`. */
export interface ReadRequest {
  readonly queries: readonly ReadQuery[];
  /** The first response type that the client accepts and mon supports. */
  readonly form: ReadForm;
}

/** The matcher types, indexed by their numbers in `prometheus.LabelMatcher.Type`. */
export const matcherTypes = ["=", "!=", "=~", "!~"] as const;
const queriesMax = 64;

/** @throws {MalformedRequest} */
export function readRequestOf(bytes: Buffer): ReadRequest {
  const request = new ProtoReader(bytes);
  const queries: ReadQuery[] = [];
  const accepted: number[] = [];
  while (request.hasMore) {
    const tag = request.varint();
    if (tag === 0x0a) queries.push(queryOf(new ProtoReader(bytes, request.block(), request.position)));
    else if (tag === 0x10) accepted.push(request.varint());
    else if (tag === 0x12) {
      const packed = new ProtoReader(bytes, request.block(), request.position);
      while (packed.hasMore) accepted.push(packed.varint());
    } else request.skipField(tag);
    if (queries.length > queriesMax) throw new MalformedRequest(`expected at most ${queriesMax} queries`);
  }
  // A client that lists no response types supports only the original one, samples.
  const form = accepted.length === 0 ? "samples" : accepted.map((type) => forms[type]).find(Boolean);
  if (form === undefined)
    throw new MalformedRequest(`accepted_response_types: expected 0 or 1 among them, got ${accepted}`);
  return { queries, form };
}

function queryOf(query: ProtoReader): ReadQuery {
  let startMs = 0;
  let endMs = 0;
  const matchers: LabelMatcher[] = [];
  while (query.hasMore) {
    const tag = query.varint();
    if (tag === 0x08) startMs = query.int64();
    else if (tag === 0x10) endMs = query.int64();
    else if (tag === 0x1a)
      matchers.push(matcherOf(new ProtoReader(query.bytes, query.block(), query.position)));
    else query.skipField(tag);
  }
  return { startMs, endMs, matchers };
}

function matcherOf(matcher: ProtoReader): LabelMatcher {
  let type = 0;
  let label = "";
  let value = "";
  while (matcher.hasMore) {
    const tag = matcher.varint();
    if (tag === 0x08) type = matcher.varint();
    else if (tag === 0x12) label = textOf(matcher);
    else if (tag === 0x1a) value = textOf(matcher);
    else matcher.skipField(tag);
  }
  const known = matcherTypes[type];
  if (known === undefined) throw new MalformedRequest(`matchers: expected a type from 0 to 3, got ${type}`);
  return { label, type: known, value };
}

function textOf(message: ProtoReader): string {
  return message.bytes.toString("utf8", message.block(), message.position);
}
