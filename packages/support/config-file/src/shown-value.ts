/** The placeholder that is shown instead of a secret. */
export const redacted = "<redacted>";

const shownCharactersMax = 64;

// Controls, line and paragraph separators, and invisible format characters such as bidirectional overrides could
// break a line or rewrite what a terminal shows.
const unprintable = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Escapes every character that could break a line or control a terminal as `\u{XXXX}`. */
export function oneLine(text: string): string {
  return text.replace(unprintable, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`);
}

/** Replaces the parts of a URL in `text` that may be secrets: the user and password, and an HTTP URL's path and query. */
export function withoutUrlSecrets(text: string): string {
  const scheme = /(https?)?:\/\//i.exec(text);
  if (scheme === null) return text;
  const start = scheme.index + scheme[0].length;
  // A password may contain slashes and at signs, so the host starts after the last at sign.
  const at = text.lastIndexOf("@");
  const head = text.slice(0, start) + (at < start ? "" : `${redacted}@`);
  const rest = text.slice(Math.max(start, at + 1));
  return head + (scheme[1] === undefined ? rest : rest.replace(/[/?#].+?(?="?$)/s, `/${redacted}`));
}

/** Formats an untrusted name for a message: on one line, truncated, and without the secrets of a URL. */
export function shownName(name: string): string {
  const text = withoutUrlSecrets(name);
  if (text.length <= shownCharactersMax) return oneLine(text);
  return `${oneLine(text.slice(0, shownCharactersMax))}…`;
}

/** Formats a value as one bounded line. Scalars are shown without the secrets of URLs, and other values only by their type. */
export function shownValue(value: unknown): string {
  switch (typeof value) {
    case "string": {
      const text = withoutUrlSecrets(value);
      return text.length <= shownCharactersMax
        ? `"${oneLine(text)}"`
        : `"${oneLine(text.slice(0, shownCharactersMax))}…" (${value.length} characters)`;
    }
    case "number":
    case "boolean":
      return String(value);
    default:
      return shownKind(value);
  }
}

/** The kind of a value without its content. */
export function shownKind(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value === null) return "null";
  if (Array.isArray(value)) return value.length === 0 ? "an empty list" : `a list of ${value.length}`;
  if (typeof value === "object") return "a mapping";
  return `a ${typeof value}`;
}
