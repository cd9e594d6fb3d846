/** A value of a template. Integers are bigints, because Go distinguishes them from floats; undefined is `nil`. */
export type Value =
  | string
  | number
  | bigint
  | boolean
  | undefined
  | readonly Value[]
  | ReadonlyMap<string, Value>
  | NamedValue
  | Struct;

/** A Go struct without methods. */
export interface Struct {
  readonly [field: string]: Value;
}

/** A function or a method of a template. It throws a `TemplateError` for arguments that it does not accept. */
export type TemplateFunction = (...values: Value[]) => Value;

/** Functions or methods by name. */
export type Functions = Readonly<Record<string, TemplateFunction>>;

/** A value of a named Go type, which can have methods. A method `String` decides how the value is printed. */
export abstract class NamedValue {
  /** Go's name of the type, such as `time.Duration`. */
  abstract readonly typeName: string;
  /** The value that `len`, `index`, `range`, comparisons and field access work on. */
  abstract readonly underlying: Value;

  protected abstract methods(): Functions;

  method(name: string): TemplateFunction | undefined {
    const methods = this.methods();
    return Object.hasOwn(methods, name) ? methods[name] : undefined;
  }

  /** The value that `toJson` encodes. */
  get json(): Value {
    return this.underlying;
  }
}

/** A value of a named Go slice type. */
export class NamedList<Item extends Value = Value> extends NamedValue {
  readonly typeName: string;
  readonly underlying: readonly Item[];
  readonly #methodsOf: (items: readonly Item[]) => Functions;

  constructor(typeName: string, items: readonly Item[], methodsOf: (items: readonly Item[]) => Functions) {
    super();
    this.typeName = typeName;
    this.underlying = items;
    this.#methodsOf = methodsOf;
  }

  /** Returns a list of the same type with other items. */
  with(items: readonly Item[]): NamedList<Item> {
    return new NamedList(this.typeName, items, this.#methodsOf);
  }

  protected methods(): Functions {
    return this.#methodsOf(this.underlying);
  }
}

export function underlyingOf(value: Value): Value {
  return value instanceof NamedValue ? value.underlying : value;
}

export function isStruct(value: Value): value is Struct {
  return (
    typeof value === "object" &&
    !Array.isArray(value) &&
    !(value instanceof Map) &&
    !(value instanceof NamedValue)
  );
}

/** Whether `if` treats a value as true: everything except zero, nil and empty values. */
export function isTrue(named: Value): boolean {
  const value = underlyingOf(named);
  if (Array.isArray(value)) return value.length > 0;
  if (value instanceof Map) return value.size > 0;
  // In Go, NaN is not zero.
  return typeof value === "number" ? value !== 0 : Boolean(value);
}

/** The entries of a map in the order in which Go's templates visit them. */
export function sortedEntries<Member>(map: ReadonlyMap<string, Member>): [string, Member][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Go's name of the type of a value. */
export function typeName(value: Value): string {
  if (value === undefined) return "<nil>";
  if (value instanceof NamedValue) return value.typeName;
  if (value instanceof Map) return "map[string]string";
  const names: Record<string, string> = {
    string: "string",
    number: "float64",
    bigint: "int",
    boolean: "bool",
  };
  return names[typeof value] ?? (Array.isArray(value) ? "list" : "struct");
}
