import { MessageError } from "@mon/base/internal";

/** Formats field names and list indexes as a path. */
export function pathOf(parts: readonly (string | number)[]): string {
  let path = "";
  for (const part of parts) {
    if (typeof part === "number") path += `[${part}]`;
    else path += path === "" ? part : `.${part}`;
  }
  return path;
}

/** The error for a message with too many elements. */
export function tooManyElements(place: string, elementsMax: number): MessageError {
  return new MessageError(
    "MESSAGE_TOO_LARGE",
    place,
    `expected at most ${elementsMax} elements in a message, got more`,
  );
}
