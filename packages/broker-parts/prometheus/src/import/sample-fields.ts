import { Kind } from "@mon/store";
import { noInstance, tag } from "@mon/store/internal";
import { metricNameOf, type SeriesSamples } from "../formats/series-samples.ts";
import { putVarint, varintSize } from "../proto-writer.ts";

/**
 * Encodes the fields of a sample other than its value. As in remote write, a series without `instance` gets
 * {@link noInstance}.
 */
export function fieldsOf(hostId: string, { labels, instanceIsHost, kind }: SeriesSamples): Buffer {
  const isDerived = (name: string, value: string): boolean =>
    instanceIsHost === true && name === "instance" && value === hostId;
  const kept = labels.filter(
    ([name, value]) => name !== "__name__" && value !== "" && !isDerived(name, value),
  );
  if (instanceIsHost !== true && !kept.some(([name]) => name === "instance"))
    kept.push(["instance", noInstance]);
  kept.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  const metric = metricNameOf(labels);
  const contentBytes = kept.map(([name, value]) => textFieldBytes(name) + textFieldBytes(value));
  const nameBytes = textFieldBytes(metric);
  const kindField = kind === undefined ? [] : [tag.kind, Kind[kind]];
  const bytes = Buffer.allocUnsafe(
    contentBytes.reduce((sum, size) => sum + 1 + varintSize(size) + size, nameBytes + kindField.length),
  );
  let at = putText(bytes, 0, tag.name, metric);
  for (const [index, [name, value]] of kept.entries()) {
    bytes[at] = tag.labels;
    at = putVarint(bytes, at + 1, contentBytes[index]!);
    at = putText(bytes, putText(bytes, at, tag.labelName, name), tag.labelValue, value);
  }
  bytes.set(kindField, at);
  return bytes;
}

function textFieldBytes(text: string): number {
  const length = Buffer.byteLength(text);
  return 1 + varintSize(length) + length;
}

/** @returns where the field ends */
function putText(bytes: Buffer, at: number, fieldTag: number, text: string): number {
  bytes[at] = fieldTag;
  const start = putVarint(bytes, at + 1, Buffer.byteLength(text));
  return start + bytes.write(text, start);
}
