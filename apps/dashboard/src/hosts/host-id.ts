const HOST_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** Returns whether a string is a valid host id. */
export function isHostId(text: string): boolean {
  return HOST_ID.test(text);
}
