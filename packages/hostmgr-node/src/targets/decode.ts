/**
 * Decodes JSON as the Go programs that wrote it would: a missing or null value becomes the zero value of its type, unknown fields are
 * dropped, and a value of another type is an error.
 */
import { shownKind } from "@mon/config-file/internal";

/** Checks and converts a parsed value. `name` is its field, for the TypeError that a mismatch throws. */
export type Decoder<T> = (value: unknown, name?: string) => T;

export const string: Decoder<string> = scalar("");
export const number: Decoder<number> = scalar(0);
export const boolean: Decoder<boolean> = scalar(false);
export const stringMap: Decoder<Record<string, string>> = map(string);
/** Leaves a value for another decoder. */
export const unknown: Decoder<unknown> = (value) => value;

/** Distinguishes a missing value from the zero value, like a pointer in Go. */
export function optional<T>(decode: Decoder<T>): Decoder<T | undefined> {
  return (value, name) => (value === undefined || value === null ? undefined : decode(value, name));
}

export function list<T>(decode: Decoder<T>): Decoder<T[]> {
  return (value, name) => {
    const items = value ?? [];
    if (!Array.isArray(items)) throw mismatch("a list", value, name);
    const itemName = name === undefined ? "each entry" : `each entry of ${name}`;
    return items.map((item) => decode(item, itemName));
  };
}

export function map<T>(decode: Decoder<T>): Decoder<Record<string, T>> {
  return (value, name) =>
    Object.fromEntries(Object.entries(fieldsOf(value, name)).map(([key, item]) => [key, decode(item, key)]));
}

export function struct<T>(decoders: { readonly [Key in keyof T]: Decoder<T[Key]> }): Decoder<T> {
  const entries = Object.entries<Decoder<unknown>>(decoders);
  return (value, name) => {
    const fields = fieldsOf(value, name);
    const result: Record<string, unknown> = {};
    for (const [key, decode] of entries) result[key] = decode(fields[key], key);
    // Each field of T was set by its own decoder.
    return result as T;
  };
}

function scalar<T>(zero: T): Decoder<T> {
  const matches = (value: unknown): value is T => typeof value === typeof zero;
  return (value, name) => {
    const result = value ?? zero;
    if (matches(result)) return result;
    throw mismatch(`a ${typeof zero}`, value, name);
  };
}

function fieldsOf(value: unknown, name: string | undefined): Record<string, unknown> {
  const fields = value ?? {};
  if (typeof fields !== "object" || Array.isArray(fields)) throw mismatch("a mapping", value, name);
  return { ...fields };
}

function mismatch(expected: string, value: unknown, name = "the document"): TypeError {
  return new TypeError(`expected ${name} to be ${expected}, got ${shownKind(value)}`);
}
