import { nameMismatchOf } from "./certificate-error.ts";

/**
 * Returns the message of an error. If all addresses of a host name are unreachable, Node throws an AggregateError with an empty
 * message, so the messages of its inner errors are joined instead.
 */
export function reasonOf(cause: unknown): string {
  if (cause instanceof AggregateError) return cause.errors.map(reasonOf).join(", ");
  return cause instanceof Error ? (nameMismatchOf(cause) ?? cause.message) : String(cause);
}
