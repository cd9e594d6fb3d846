import {
  create,
  type DescField,
  type DescMessage,
  type Message,
  ScalarType,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { TimestampSchema } from "@bufbuild/protobuf/wkt";

/** Gives an integer from 0 to `limit` − 1. */
export type Below = (limit: number) => number;

/** Creates a seeded random generator: the linear congruential generator of Numerical Recipes. */
export function randomFrom(seed: number): Below {
  let state = seed >>> 0;
  return (limit) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
}

/**
 * Strings that cannot be a host, address or path even when some bytes are mutated, because a broker connects to hosts that
 * messages name. If a length prefix shrinks, the leftover bytes are not a valid field. Metric and label names may be valid.
 */
const texts = ["", "<<<<<<<<", "\u{1f525}<<<<<<<<", "<".repeat(200)] as const;
const names = [...texts, "__name__", "temperature"] as const;

/** Returns a message with random fields, valid except for its strings. */
function anyMessage(desc: DescMessage, below: Below, depth = 0): Message {
  if (desc.typeName === TimestampSchema.typeName)
    return create(TimestampSchema, { seconds: BigInt(below(2 ** 32)), nanos: below(1e9) });
  const init: Record<string, unknown> = {};
  for (const field of desc.fields) {
    if (below(4) === 0 || (depth > 3 && field.message !== undefined)) continue;
    const value = anyValue(field, below, depth);
    if (field.oneof === undefined) init[field.localName] = value;
    else init[field.oneof.localName] = { case: field.localName, value };
  }
  return create(desc, init);
}

function anyValue(field: DescField, below: Below, depth: number): unknown {
  const item = (): unknown => {
    if (field.message !== undefined) return anyMessage(field.message, below, depth + 1);
    if (field.enum !== undefined) return below(field.enum.values.length + 1);
    return anyScalar(field.scalar!, field.name, below);
  };
  if (field.fieldKind === "list") return Array.from({ length: below(4) }, item);
  if (field.fieldKind === "map")
    return Object.fromEntries(names.slice(below(names.length)).map((name) => [name, item()]));
  return item();
}

function anyScalar(type: ScalarType, name: string, below: Below): unknown {
  const any = <T>(values: readonly T[]): T => values[below(values.length)]!;
  switch (type) {
    case ScalarType.STRING:
      return any(name === "name" || name === "label" ? names : texts);
    case ScalarType.BYTES:
      return Uint8Array.from({ length: below(40) }, () => below(256));
    case ScalarType.BOOL:
      return below(2) === 1;
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      return any([0, -0, 1.5, Number.NaN, Number.NEGATIVE_INFINITY, 1e30]);
    case ScalarType.INT64:
    case ScalarType.SINT64:
    case ScalarType.SFIXED64:
      return any([0n, 1n, -1n, BigInt(Date.now()), 2n ** 63n - 1n, -(2n ** 63n)]);
    case ScalarType.UINT64:
    case ScalarType.FIXED64:
      return any([0n, 1n, BigInt(Date.now()), 2n ** 64n - 1n]);
    case ScalarType.UINT32:
    case ScalarType.FIXED32:
      return any([0, 1, 1_000, 2 ** 32 - 1]);
    default:
      return any([0, 1, -1, 2 ** 31 - 1, -(2 ** 31)]);
  }
}

/** The message in a format, with up to three bytes changed. */
export function anyBytes(desc: DescMessage, isJson: boolean, below: Below): Buffer {
  const message = anyMessage(desc, below);
  const bytes = Buffer.from(isJson ? toJsonString(desc, message) : toBinary(desc, message));
  const jsonBytes = Buffer.from('nN0-",:[]{}\\\u00e9', "latin1");
  for (let changes = below(4); changes > 0 && bytes.length > 0; changes--)
    bytes[below(bytes.length)] = isJson ? jsonBytes[below(jsonBytes.length)]! : below(256);
  return bytes;
}

/** Generates messages in which one list or map, possibly nested, fills the whole message. */
export interface Flood {
  /** The path of the list or map field. */
  readonly path: string;
  /** @returns a message of about `size` bytes */
  binary(size: number): Uint8Array;
  json(size: number): Uint8Array;
}

/** A flood for each list and map of a message. */
export function floodsOf(desc: DescMessage, above: readonly DescMessage[] = []): readonly Flood[] {
  if (above.includes(desc)) return [];
  return desc.fields.flatMap((field): Flood[] => {
    const own = field.fieldKind === "list" || field.fieldKind === "map" ? [floodOf(field)] : [];
    if (field.message === undefined) return own;
    const inner = floodsOf(field.message, [...above, desc]).map((flood) => within(field, flood));
    return [...own, ...inner];
  });
}

function floodOf(field: DescField): Flood {
  const { name, jsonName, number, fieldKind } = field;
  const isPacked = fieldKind === "list" && isPackable(field);
  return {
    path: name,
    binary(size) {
      // In a packed list each zero byte is a number. Otherwise a tag with length 0 is an empty message or string.
      if (isPacked)
        return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(new Uint8Array(size)).finish();
      const element = new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(0).finish();
      return Buffer.alloc(size - (size % element.length), element);
    },
    json(size) {
      const empty = field.message !== undefined ? "{}" : isPacked ? "0" : '""';
      if (fieldKind === "list")
        return Buffer.from(`{"${jsonName}":[${`${empty},`.repeat(size / (empty.length + 1))}${empty}]}`);
      const entries = Array.from({ length: size / 12 }, (_, key) => `"${key}":${empty}`);
      return Buffer.from(`{"${jsonName}":{${entries.join(",")}}}`);
    },
  };
}

function isPackable({ message, scalar }: DescField): boolean {
  return message === undefined && scalar !== ScalarType.STRING && scalar !== ScalarType.BYTES;
}

/** Wraps a flood of a nested message in the field that holds it. */
function within({ name, jsonName, number, fieldKind }: DescField, { path, binary, json }: Flood): Flood {
  const [open, close] = fieldKind === "list" ? ["[", "]"] : fieldKind === "map" ? ['{"":', "}"] : ["", ""];
  return {
    path: `${name}.${path}`,
    binary: (size) => {
      const bytes =
        fieldKind === "map"
          ? new BinaryWriter().tag(2, WireType.LengthDelimited).bytes(binary(size)).finish()
          : binary(size);
      return new BinaryWriter().tag(number, WireType.LengthDelimited).bytes(bytes).finish();
    },
    json: (size) =>
      Buffer.concat([Buffer.from(`{"${jsonName}":${open}`), json(size), Buffer.from(`${close}}`)]),
  };
}
