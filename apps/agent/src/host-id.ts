const valid = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** Returns whether a broker accepts the string as a host id. */
export function isHostId(text: string): boolean {
  return valid.test(text);
}

/** Derives a valid host id from a host name: replaces invalid characters with "-", drops leading punctuation, and truncates. */
export function hostIdFromName(name: string): string {
  const id = name
    .replace(/[^A-Za-z0-9._-]/g, "-")
    .replace(/^[._-]+/, "")
    .slice(0, 128);
  return id === "" ? "host" : id;
}
