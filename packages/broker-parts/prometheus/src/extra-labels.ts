import { tooLarge } from "./body.ts";
import { ProtoReader } from "./proto-reader.ts";
import { block } from "./proto-writer.ts";
import { Refusal } from "./refusal.ts";

/** In version 1 of remote write, a request's series, a series' labels and a label's name all have this tag. */
const firstField = 0x0a;
const labelValueField = 0x12;

/** Returns the labels of VictoriaMetrics's parameters `extra_label=name=value`. @throws {Refusal} 400 */
export function extraLabelsOf(query: URLSearchParams): ReadonlyMap<string, string> {
  return new Map(
    query.getAll("extra_label").map((text): [string, string] => {
      const split = text.indexOf("=");
      if (split > 0) return [text.slice(0, split), text.slice(split + 1)];
      throw new Refusal(400, `extra_label: expected name=value, got ${JSON.stringify(text.slice(0, 128))}`);
    }),
  );
}

/**
 * Adds labels to each series of a remote write request of version 1. They replace labels with the same names.
 *
 * @throws {MalformedRequest}; a {@link Refusal} if the result would exceed `bytesMax`
 */
export function withExtraLabels(
  bytes: Buffer,
  labels: ReadonlyMap<string, string>,
  bytesMax: number,
): Buffer {
  const added = Array.from(labels, ([name, value]) =>
    block(firstField, block(firstField, Buffer.from(name)), block(labelValueField, Buffer.from(value))),
  );
  const parts: Buffer[] = [];
  let size = 0;
  for (const { whole, content } of fieldsOf(bytes)) {
    const kept = content && [...fieldsOf(content)].filter((field) => !labels.has(nameOf(field.content)));
    const part = kept ? block(firstField, ...added, Buffer.concat(kept.map((field) => field.whole))) : whole;
    size += part.length;
    if (size > bytesMax) throw tooLarge("more", bytesMax);
    parts.push(part);
  }
  return Buffer.concat(parts, size);
}

/** Yields each field of a message with its tag. Only those numbered 1 have a `content`. */
function* fieldsOf(message: Buffer): Generator<{ whole: Buffer; content: Buffer | undefined }> {
  const reader = new ProtoReader(message);
  while (reader.hasMore) {
    const start = reader.position;
    const tag = reader.varint();
    const contentStart = tag === firstField ? reader.block() : reader.skipField(tag);
    const content =
      typeof contentStart === "number" ? message.subarray(contentStart, reader.position) : undefined;
    yield { whole: message.subarray(start, reader.position), content };
  }
}

function nameOf(label: Buffer | undefined): string {
  if (label !== undefined) for (const { content } of fieldsOf(label)) if (content) return content.toString();
  return "";
}
