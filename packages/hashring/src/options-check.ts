/** JavaScript does not check the shape of options, and one that is ignored would give a ring other owners than its user expects. */
import { defaults } from "./parameters.ts";

const optionNames = ["members", "parameters", "hashes", "allowCollidingIds"];
const parameterNames = [...Object.keys(defaults), "shardByHost"];

/** @throws {TypeError} when the options of `createRing` or their parameters are not an object, or have an unknown field */
export function checkOptions(options: unknown): void {
  const misplaced = parameterNames.find((name) => Object.hasOwn(Object(options), name));
  if (misplaced !== undefined)
    throw new TypeError(`createRing has no option ${misplaced}: pass it as { parameters: { ${misplaced} } }`);
  assertOptions("createRing", options, optionNames);
  const { parameters = {} } = options;
  assertOptions("createRing", parameters, parameterNames, "parameter");
}

/** Refuses parameters in a second argument. Other values are allowed, such as the index that `Array.map` passes. */
export function checkSecondArgument(value: unknown): void {
  if (typeof value === "object" && value !== null)
    throw new TypeError("createRing has no second argument: pass { members, parameters } as the first");
}

/** @throws {TypeError} when `value` is not an object, or has a field that is not in `names` */
export function assertOptions(
  caller: string,
  value: unknown,
  names: readonly string[],
  noun = "option",
): asserts value is Record<string, unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    const got = Array.isArray(value) ? "an array" : String(value);
    throw new TypeError(`expected ${noun}s to be an object { ${names.join(", ")} }, got ${got}`);
  }
  // An object that comes from a protobuf message includes its `$typeName`.
  const unknown = Object.keys(value).find((name) => !names.includes(name) && !name.startsWith("$"));
  if (unknown !== undefined)
    throw new TypeError(`${caller} has no ${noun} ${unknown}: its ${noun}s are ${names.join(", ")}`);
}
