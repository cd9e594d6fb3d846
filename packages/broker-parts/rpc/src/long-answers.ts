import { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createGzip } from "node:zlib";
import {
  create,
  type DescMessage,
  type Message,
  toBinary,
  toJsonString,
  type UnknownField,
} from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { type ContextKey, createContextKey, type Interceptor } from "@connectrpc/connect";
import type { UniversalServerRequest, UniversalServerResponse } from "@connectrpc/connect/protocol";

/** Nested messages of a response that are encoded in one turn of the event loop. They take a few milliseconds. */
const messagesPerTurn = 1_000;

/** The chunks of a long JSON response, or undefined if Connect encodes the response. */
const jsonKey: ContextKey<AsyncIterable<string> | undefined> = createContextKey<
  AsyncIterable<string> | undefined
>(undefined, { description: "a long answer in JSON" });

/**
 * Encodes long unary responses incrementally, so that they do not block the event loop. A response may list hundreds of thousands
 * of values that take microseconds each, and Connect would encode them all at once.
 *
 * For Protobuf, the lists are encoded here and passed to Connect as unknown fields. JSON has no equivalent, so Connect gets an
 * empty response, which {@link withLongJson} replaces with the real one.
 */
export const longAnswers: Interceptor = (next) => async (request) => {
  const response = await next(request);
  if (response.stream) return response;
  const { output } = request.method;
  if (countListed(output, response.message) < messagesPerTurn) return response;
  const type = request.header.get("content-type") ?? "";
  if (/^application\/(?!.*json)/.test(type))
    return { ...response, message: await withEncodedLists(output, response.message) };
  // Enveloped JSON and responses to GET are rare, so they are left to Connect.
  if (!type.startsWith("application/json")) return response;
  request.contextValues.set(jsonKey, jsonOf(output, response.message));
  return { ...response, message: create(output) };
};

/** Replaces the empty response that Connect encoded with the long JSON response. */
export function withLongJson(
  { contextValues, header: asked }: UniversalServerRequest,
  response: UniversalServerResponse,
): UniversalServerResponse {
  const json = contextValues?.get(jsonKey);
  if (json === undefined || response.status !== 200) return response;
  const header = new Headers(response.header);
  header.delete("content-length");
  const body = Readable.from(json, { objectMode: false });
  if (!/\bgzip\b/.test(asked.get("accept-encoding") ?? "")) return { ...response, header, body };
  header.set("content-encoding", "gzip");
  return { ...response, header, body: body.compose(createGzip()) };
}

/** A repeated message field of a response. */
interface Listed {
  readonly number: number;
  readonly name: string;
  readonly jsonName: string;
  readonly desc: DescMessage;
  readonly items: readonly Message[];
}

function listedIn(desc: DescMessage, message: Message): Listed[] {
  return desc.fields.flatMap((field) => {
    if (field.fieldKind !== "list" || field.listKind !== "message") return [];
    const { number, localName: name, jsonName, message: itemDesc } = field;
    // The cast is safe because a repeated message field holds only messages.
    const items = (message as unknown as Record<string, readonly Message[]>)[name]!;
    return items.length === 0 ? [] : [{ number, name, jsonName, desc: itemDesc, items }];
  });
}

/** Counts the messages in all lists of a message, recursively. It stops descending at {@link messagesPerTurn}. */
function countListed(desc: DescMessage, message: Message): number {
  let count = 0;
  for (const { desc: itemDesc, items } of listedIn(desc, message)) {
    count += items.length;
    for (let i = 0; i < items.length && count < messagesPerTurn; i++)
      count += countListed(itemDesc, items[i]!);
  }
  return count;
}

/** Splits a list into parts that take one turn of the event loop each. A larger item gets a part of its own. */
function* partsOf({
  desc,
  items,
}: Listed): Generator<{ readonly items: readonly Message[]; readonly isLong: boolean }> {
  let start = 0;
  let count = 0;
  for (let i = 0; i < items.length; i++) {
    const itemCount = 1 + countListed(desc, items[i]!);
    const isLong = itemCount > messagesPerTurn;
    if (start < i && count + itemCount > messagesPerTurn) {
      yield { items: items.slice(start, i), isLong: false };
      start = i;
      count = 0;
    }
    count += itemCount;
    if (!isLong) continue;
    yield { items: [items[i]!], isLong };
    start = i + 1;
    count = 0;
  }
  if (start < items.length) yield { items: items.slice(start), isLong: false };
}

/** Returns a copy of a message with some fields replaced. */
function changed(desc: DescMessage, message: Message, values: Readonly<Record<string, unknown>>): Message {
  return Object.assign(create(desc), message, values);
}

function withoutLists(desc: DescMessage, message: Message, lists: readonly Listed[]): Message {
  return changed(desc, message, Object.fromEntries(lists.map(({ name }) => [name, []])));
}

/** Returns a message whose lists are pre-encoded as unknown fields. This works because Protobuf merges concatenated messages. */
async function withEncodedLists(desc: DescMessage, message: Message): Promise<Message> {
  const encoded: UnknownField[] = [];
  const lists = listedIn(desc, message);
  for (const list of lists) {
    for (const { items, isLong } of partsOf(list)) {
      const ready = isLong ? [await withEncodedLists(list.desc, items[0]!)] : items;
      const bytes = toBinary(desc, changed(desc, create(desc), { [list.name]: ready }));
      // The first tag is stripped, because the encoder writes one for each unknown field. It has one byte below field 16,
      // otherwise two.
      const data = bytes.subarray(list.number < 16 ? 1 : 2);
      encoded.push({ no: list.number, wireType: WireType.LengthDelimited, data });
      await nextTurn();
    }
  }
  return Object.assign(withoutLists(desc, message, lists), { $unknown: encoded });
}

/** The JSON of a message, in pieces that take a turn each. Its lists come last. */
async function* jsonOf(desc: DescMessage, message: Message): AsyncGenerator<string, void, void> {
  const lists = listedIn(desc, message);
  const rest = toJsonString(desc, withoutLists(desc, message, lists)).slice(0, -1);
  yield rest;
  let comma = rest === "{" ? "" : ",";
  for (const list of lists) {
    const head = `"${list.jsonName}":[`;
    let before = comma + head;
    for (const { items, isLong } of partsOf(list)) {
      if (isLong) {
        yield before;
        yield* jsonOf(list.desc, items[0]!);
      } else {
        const part = toJsonString(desc, changed(desc, create(desc), { [list.name]: items }));
        yield before + part.slice(1 + head.length, -"]}".length);
      }
      before = ",";
      await nextTurn();
    }
    yield "]";
    comma = ",";
  }
  yield "}";
}
