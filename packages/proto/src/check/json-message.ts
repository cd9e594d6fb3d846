import {
  type DescEnum,
  type DescField,
  type DescMessage,
  fromJson,
  fromJsonString,
  type JsonObject,
  type JsonValue,
  type MessageShape,
  ScalarType,
} from "@bufbuild/protobuf";
import { MessageError } from "@mon/base/internal";
import { pathOf } from "./field-errors.ts";
import { JsonReader, shownText } from "./json-reader.ts";

/**
 * Decodes a message from JSON, after checking that the input is UTF-8 and does not have too many values.
 *
 * @param elementsMax - the limit on JSON values, including objects, lists and their items
 * @throws {MessageError} that names the place: `matchers[2].type: expected …`
 */
export function messageFromJson<Desc extends DescMessage>(
  desc: Desc,
  bytes: Uint8Array,
  elementsMax: number,
): MessageShape<Desc> {
  const reader = new JsonReader(bytes, elementsMax);
  reader.skip();
  reader.end();
  const { text } = reader;
  try {
    return fromJsonString(desc, text);
  } catch (error) {
    const fault = messageFault(desc, JSON.parse(text), []);
    const message = fault?.message ?? (error instanceof Error ? error.message : String(error));
    throw new MessageError("MESSAGE_INVALID", pathOf(fault?.path ?? []), message);
  }
}

/** The reason why a value cannot be decoded, and its path. */
interface Fault {
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Locates a decoding error by decoding the parts of a message one by one. Returns undefined if all of them are valid. */
function messageFault(desc: DescMessage, json: JsonValue, path: Fault["path"]): Fault | undefined {
  if (desc.typeName.startsWith("google.protobuf."))
    return valueFault(path, json, desc.name, () => fromJson(desc, json));
  if (!isObject(json)) return { path, message: `expected an object, got ${shown(json)}` };
  for (const [name, value] of Object.entries(json)) {
    const field = desc.fields.find((one) => one.jsonName === name || one.name === name);
    const at = [...path, name];
    if (field === undefined) {
      const names = desc.fields.map(({ jsonName }) => jsonName).join(", ") || "no field";
      return { path: at, message: `unknown field, expected ${names}` };
    }
    const fault = value === null ? undefined : fieldFault(field, value, at);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function fieldFault(field: DescField, json: JsonValue, path: Fault["path"]): Fault | undefined {
  if (field.fieldKind === "list") {
    if (!Array.isArray(json)) return { path, message: `expected a list, got ${shown(json)}` };
    return firstFault(json.entries(), (item, index) => itemFault(field, item, [item], [...path, index]));
  }
  if (field.fieldKind === "map") {
    if (!isObject(json)) return { path, message: `expected an object, got ${shown(json)}` };
    return firstFault(Object.entries(json), (value, key) =>
      itemFault(field, value, { [key]: value }, [...path, key]),
    );
  }
  return itemFault(field, json, json, path);
}

/** @param alone - a value for the field that contains only this item */
function itemFault(
  field: DescField,
  item: JsonValue,
  alone: JsonValue,
  path: Fault["path"],
): Fault | undefined {
  if (field.message !== undefined && item !== null) return messageFault(field.message, item, path);
  const type = field.enum === undefined ? typeNames[field.scalar ?? ScalarType.STRING] : namesOf(field.enum);
  return valueFault(path, item, type, () => fromJson(field.parent, { [field.jsonName]: alone }));
}

function firstFault<Key>(
  items: Iterable<[Key, JsonValue]>,
  faultOf: (item: JsonValue, key: Key) => Fault | undefined,
): Fault | undefined {
  for (const [key, item] of items) {
    const fault = faultOf(item, key);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function valueFault(
  path: Fault["path"],
  json: JsonValue,
  expected: string,
  read: () => unknown,
): Fault | undefined {
  try {
    read();
    return undefined;
  } catch {
    return { path, message: `expected ${expected}, got ${shown(json)}` };
  }
}

const whole = "a whole number";
const typeNames: Readonly<Record<ScalarType, string>> = {
  [ScalarType.DOUBLE]: "a number",
  [ScalarType.FLOAT]: "a number",
  [ScalarType.INT32]: `${whole} of 32 bits`,
  [ScalarType.SINT32]: `${whole} of 32 bits`,
  [ScalarType.SFIXED32]: `${whole} of 32 bits`,
  [ScalarType.UINT32]: `${whole} from 0 to 4294967295`,
  [ScalarType.FIXED32]: `${whole} from 0 to 4294967295`,
  [ScalarType.INT64]: `${whole} of 64 bits`,
  [ScalarType.SINT64]: `${whole} of 64 bits`,
  [ScalarType.SFIXED64]: `${whole} of 64 bits`,
  [ScalarType.UINT64]: `${whole} from 0 to 18446744073709551615`,
  [ScalarType.FIXED64]: `${whole} from 0 to 18446744073709551615`,
  [ScalarType.BOOL]: "true or false",
  [ScalarType.STRING]: "a text in quotes",
  [ScalarType.BYTES]: "bytes in base64",
};

function namesOf({ values }: DescEnum): string {
  return values.map(({ name }) => name).join(", ");
}

function isObject(json: JsonValue): json is JsonObject {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}

/** A value as an error shows it. */
function shown(json: JsonValue): string {
  if (Array.isArray(json)) return "a list";
  if (isObject(json)) return "an object";
  return typeof json === "string" ? shownText(json) : String(json);
}
