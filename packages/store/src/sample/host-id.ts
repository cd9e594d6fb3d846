const hostIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** Whether a string is a valid host id. */
export function isHostId(hostId: string): boolean {
  return hostIdPattern.test(hostId);
}
