import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";

/** Protobuf's wire types. */
export const WireType = { varint: 0, fixed64: 1, bytes: 2, groupStart: 3, fixed32: 5 } as const;

/** What the binary check needs to know about a field. */
export interface FieldPlan {
  readonly name: string;
  readonly wireType: number;
  /** Whether it is a list or a map. A map is encoded as a list of entry messages. */
  readonly isRepeated: boolean;
  readonly isText: boolean;
  /** Whether the list may use the packed encoding. */
  readonly isPackable: boolean;
  /** The plan of the field's message type; undefined for other types. */
  readonly message: MessagePlan | undefined;
}

/** What the binary check needs to know about a message type. */
export interface MessagePlan {
  /** The fields by field number. */
  readonly fields: readonly (FieldPlan | undefined)[];
  readonly fieldCount: number;
}

const plans = new WeakMap<DescMessage, MessagePlan>();

/** Returns the plan of a message type, which is built once and cached. */
export function planOf(desc: DescMessage): MessagePlan {
  const known = plans.get(desc);
  if (known !== undefined) return known;
  const fields: (FieldPlan | undefined)[] = [];
  const plan = { fields, fieldCount: desc.fields.length };
  // The plan is cached before its fields are built, because a message type may be recursive.
  plans.set(desc, plan);
  for (const field of desc.fields) fields[field.number] = fieldPlan(field);
  return plan;
}

function fieldPlan(field: DescField): FieldPlan {
  const { name, fieldKind } = field;
  if (fieldKind === "map") {
    const value =
      field.mapKind === "message" ? field.message : field.mapKind === "enum" ? undefined : field.scalar;
    const fields = [undefined, itemPlan("key", field.mapKey), itemPlan("value", value)];
    const message = { fields, fieldCount: 2 };
    return { name, wireType: WireType.bytes, isRepeated: true, isText: false, isPackable: false, message };
  }
  const isRepeated = fieldKind === "list";
  const item = itemPlan(name, field.message ?? field.scalar);
  return { ...item, isRepeated, isPackable: isRepeated && item.wireType !== WireType.bytes };
}

/** @param type - undefined for an enum */
function itemPlan(name: string, type: DescMessage | ScalarType | undefined): FieldPlan {
  const message = typeof type === "object" ? planOf(type) : undefined;
  const wireType = typeof type === "object" ? WireType.bytes : wireTypeOf(type);
  const isText = type === ScalarType.STRING;
  return { name, wireType, isRepeated: false, isText, isPackable: false, message };
}

function wireTypeOf(type: ScalarType | undefined): number {
  switch (type) {
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.fixed64;
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return WireType.fixed32;
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return WireType.bytes;
    default:
      return WireType.varint;
  }
}
