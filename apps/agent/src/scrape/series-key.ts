/**
 * The key of a series is the fields `name` and `labels` of its `mon.v1.Sample` in canonical Protobuf, as a string with one character for
 * each byte. It identifies the series, and is copied into each report, so that labels are encoded only once.
 */

const nameTag = "\x0a";
const labelValueTag = "\x12";
const labelTag = "\x1a";

/** The `instance` with which a broker stores a series that has none. Without it, the series would get its host's id. */
const noInstance = "(none)";

/** Returns the key of a series. Its labels include `__name__`, and have no empty values. */
export function seriesKey(labels: ReadonlyMap<string, string>): string {
  const pairs: [name: string, value: string][] = labels.has("instance") ? [] : [["instance", noInstance]];
  for (const [name, value] of labels) if (name !== "__name__") pairs.push([utf8(name), utf8(value)]);
  pairs.sort((a, b) => (a[0] < b[0] ? -1 : 1));
  const fields = [field(nameTag, utf8(labels.get("__name__")!))];
  for (const [name, value] of pairs)
    fields.push(field(labelTag, field(nameTag, name) + field(labelValueTag, value)));
  // Unlike concatenation, `join` returns a flat string that does not keep its parts alive.
  return fields.join("");
}

/** Orders keys as the samples of a canonical report: bytewise by name, and then by the names and values of their labels. */
export function compareKeys(a: string, b: string): number {
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    if (a[i] === labelTag) {
      i = contentStart(a, i);
      j = contentStart(b, j);
    }
    const endA = fieldEnd(a, i);
    const endB = fieldEnd(b, j);
    for (i = contentStart(a, i), j = contentStart(b, j); i < endA && j < endB; i++, j++) {
      const difference = a.charCodeAt(i) - b.charCodeAt(j);
      if (difference !== 0) return difference;
    }
    if (i < endA || j < endB) return i < endA ? 1 : -1;
  }
  return a.length - b.length;
}

/** Returns the end of the field whose tag is at `position`. The first field is the name. */
export function fieldEnd(key: string, position: number): number {
  let length = 0;
  for (let i = position + 1, shift = 0; ; i++, shift += 7) {
    const byte = key.charCodeAt(i);
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) return i + 1 + length;
  }
}

function contentStart(key: string, position: number): number {
  let i = position + 1;
  while (key.charCodeAt(i) >= 0x80) i++;
  return i + 1;
}

function field(tag: string, content: string): string {
  let header = tag;
  let rest = content.length;
  for (; rest >= 0x80; rest >>>= 7) header += String.fromCharCode((rest & 0x7f) | 0x80);
  return header + String.fromCharCode(rest) + content;
}

/** Returns the UTF-8 bytes of a string, as one character each. */
function utf8(text: string): string {
  return /[\x80-\uffff]/.test(text) ? Buffer.from(text).toString("latin1") : text;
}
