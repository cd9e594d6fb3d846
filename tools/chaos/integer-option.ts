import { SetupError } from "../setup.mjs";

/**
 * Parses an integer option.
 *
 * @throws {SetupError} if it is not an integer in the range
 */
export function integerOption(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  throw new SetupError(`expected ${name} to be an integer from ${min} to ${max}, got ${text}`);
}
