import type { ValueType } from "./value-type.ts";

/** A value as `--set` and variables take it; empty for none. */
export function valueText<T>(type: ValueType<T>, value: T | undefined): string {
  if (value === undefined) return "";
  const raw = type.toFile(value);
  return type.structured ? JSON.stringify(raw) : String(raw);
}
