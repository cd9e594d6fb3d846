import type { ConfChangeStep } from "./conf-change.ts";

/** Validates a command, which a JavaScript caller may pass with any type. @throws {TypeError} */
export function assertCommand(data: unknown): asserts data is Uint8Array {
  // `instanceof` alone would reject arrays of another realm, such as a Buffer under Jest.
  if (!(data instanceof Uint8Array) && typeName(data) !== "Uint8Array") {
    throw new TypeError(
      `expected the command to be a Uint8Array, got ${typeName(data)}: encode it first, for example with Buffer.from()`,
    );
  }
}

/** Validates the steps of a change before they reach the leader or the transport. @throws {TypeError | RangeError} */
export function assertSteps(steps: readonly ConfChangeStep[]): void {
  if (!Array.isArray(steps)) {
    throw new TypeError(`expected steps to be an array, got ${typeName(steps)}`);
  }
  for (const { kind, id, address } of steps) {
    if (kind !== "addVoter" && kind !== "addLearner" && kind !== "remove") {
      throw new TypeError(`expected kind to be addVoter, addLearner or remove, got ${JSON.stringify(kind)}`);
    }
    if (typeof id !== "string" || id.length === 0 || id.length > 128) {
      throw new RangeError(`expected a node id of 1 to 128 characters, got ${describeValue(id, "string")}`);
    }
    if (address !== undefined) assertAddress(address);
  }
}

/** Returns whether a value can be the address of a node. Only the transport knows its syntax. */
export function isAddress(value: unknown): value is string {
  return typeof value === "string" && value.length > 0 && value.length <= 512;
}

/** @throws {RangeError} */
export function assertAddress(address: unknown): void {
  if (!isAddress(address)) {
    throw new RangeError(
      `expected an address of 1 to 512 characters, got ${describeValue(address, "string")}`,
    );
  }
}

/** Returns the type of a value for an error message, such as `string` or `ArrayBuffer`. */
export function typeName(value: unknown): string {
  return typeof value === "object" ? Object.prototype.toString.call(value).slice(8, -1) : typeof value;
}

/** Formats a value for an error message, and names its type unless that is the expected one. */
export function describeValue(value: unknown, expected: "string" | "number" | "boolean"): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value === "object" || typeof value === "function") return typeName(value);
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  return typeof value === expected ? text : `the ${typeof value} ${text}`;
}

/** @throws {TypeError} if `options` is no object, or has a field that is not in `names`, which would otherwise have no effect */
export function assertOptionNames(caller: string, options: object, names: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(
      `expected ${caller} to get an object with options, got ${describeValue(options, "number")}`,
    );
  }
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(`${caller} has no option ${unknown}: its options are ${names.join(", ")}`);
  }
}
