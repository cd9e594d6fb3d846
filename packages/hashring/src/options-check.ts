import { defaults } from "./parameters.ts";

const optionNames = ["members", "parameters", "hashes"];
const parameterNames = [...Object.keys(defaults), "shardByHost"];

/**
 * Validates the shape of the options of `createRing`, which JavaScript does not check, and warns of options that have no effect.
 * A misplaced parameter is not applied, because that would move the keys of a ring that is already in use.
 *
 * @throws {TypeError} when the options or their parameters are not an object
 */
export function checkOptions(options: unknown): void {
  assertObject("options", options, optionNames);
  const { parameters = {} } = options;
  assertObject("parameters", parameters, parameterNames);
  for (const name of Object.keys(options)) {
    if (parameterNames.includes(name)) warn(name, `pass it as { parameters: { ${name} } }`);
    else if (!optionNames.includes(name)) warn(name, `the options are ${optionNames.join(", ")}`);
  }
  for (const name of Object.keys(parameters)) {
    // Parameters that come from a protobuf message include its `$typeName`.
    if (!parameterNames.includes(name) && !name.startsWith("$"))
      warn(`parameters.${name}`, `the parameters are ${parameterNames.join(", ")}`);
  }
}

/** Warns of parameters in a second argument. Other values are allowed, such as the index that `Array.map` passes. */
export function checkSecondArgument(value: unknown): void {
  if (typeof value === "object" && value !== null)
    warn("its second argument", "pass { members, parameters } as the first");
}

/** Warns once if any member has `vnodes`. Other fields are allowed, because members are often the caller's own records. */
export function checkMembers(members: readonly object[], caller?: string): void {
  if (members.some((member) => "vnodes" in member))
    warn("vnodes of a member", "set its weight, which multiplies parameters.vnodes", caller);
}

function assertObject(
  name: string,
  value: unknown,
  fields: readonly string[],
): asserts value is Record<string, unknown> {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return;
  const got = Array.isArray(value) ? "an array" : String(value);
  throw new TypeError(`expected ${name} to be an object { ${fields.join(", ")} }, got ${got}`);
}

function warn(name: string, remedy: string, caller = "createRing"): void {
  // Browsers have no `process`.
  globalThis.process?.emitWarning?.(`${caller} ignores ${name}: ${remedy}`, { code: "RING_IGNORED_OPTION" });
}
