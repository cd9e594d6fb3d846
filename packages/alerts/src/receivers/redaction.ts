/** Shorter strings are not treated as secrets, because replacing them would make responses unreadable. */
const secretLengthMin = 4;
/** Shorter path segments, such as `services` or `webhook`, are not treated as tokens. The last segment has a lower limit. */
const tokenLengthMin = 12;

/** Returns the parts of a webhook's URL that may be secrets, with and without percent-encoding. */
export function secretsOfUrl({ pathname, search, searchParams }: URL): string[] {
  const segments = pathname.split("/").filter((segment) => segment !== "");
  const tokens = segments.filter(
    ({ length }, i) => length >= (i === segments.length - 1 ? 8 : tokenLengthMin),
  );
  const encoded = [
    pathname,
    search.slice(1),
    ...tokens,
    ...search.split("&").map((pair) => pair.replace(/^[^=]*=/, "")),
  ];
  return [...encoded, ...encoded.map(encodeURIComponent), ...searchParams.values()].filter(
    (part) => part !== "true",
  );
}

/** Replaces secrets in a response: error pages often repeat the request. */
export function redact(text: string, secrets: readonly (string | undefined)[]): string {
  return secrets
    .filter((secret): secret is string => secret !== undefined && secret.length >= secretLengthMin)
    .sort((a, b) => b.length - a.length)
    .reduce((redacted, secret) => redacted.replaceAll(secret, "<redacted>"), text);
}
