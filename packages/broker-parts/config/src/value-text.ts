import type { ValueType } from "./value-type.ts";

/** Formats a value for `--set` or an environment variable. Undefined becomes the empty string. */
export function valueText<T>(type: ValueType<T>, value: T | undefined): string {
  if (value === undefined) return "";
  const raw = type.toFile(value);
  return type.structured ? JSON.stringify(raw) : String(raw);
}
