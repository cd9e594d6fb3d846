import { fail } from "./template-error.ts";
import { NamedValue, type TemplateFunction, typeName, underlyingOf, type Value } from "./value.ts";

/** Converts an argument to the type of a parameter. @throws {TemplateError} for a value of another type */
export type Parameter<Type> = (value: Value) => Type;

/** Declares a function with fixed parameters, which checks the number and the types of its arguments as Go does. */
export function typed<Types extends unknown[]>(
  parameters: { readonly [i in keyof Types]: Parameter<Types[i]> },
  body: (...values: Types) => Value,
): TemplateFunction {
  return (...values) => {
    if (values.length !== parameters.length)
      fail(`wrong number of args: want ${parameters.length} got ${values.length}`);
    return body(...(parameters.map((convert, i) => convert(values[i])) as Types));
  };
}

/** Declares a function without parameters. */
export function getter(body: () => Value): TemplateFunction {
  return typed([], body);
}

export function wrongType(expected: string, value: Value): never {
  return fail(`wrong type for value; expected ${expected}; got ${typeName(value)}`);
}

export function asAny(value: Value): Value {
  return value;
}

/** A time is accepted in its JSON form, RFC 3339, so that string functions can be applied to `.StartsAt`. */
export function asString(value: Value): string {
  const text = value instanceof NamedValue ? value.json : value;
  return typeof text === "string" ? text : wrongType("string", value);
}

/** Go converts a constant such as `28800e9` to an integer where a parameter needs one. */
export function asInteger(named: Value): bigint {
  const value = underlyingOf(named);
  if (typeof value === "bigint") return value;
  return typeof value === "number" && Number.isInteger(value) ? BigInt(value) : wrongType("int", named);
}

export function asList(named: Value): readonly Value[] {
  const value = underlyingOf(named);
  return Array.isArray(value) ? value : wrongType("list", named);
}

export function asStrings(value: Value): string[] {
  return asList(value).map(asString);
}
