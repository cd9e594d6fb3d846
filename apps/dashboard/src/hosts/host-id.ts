const HOST_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** Whether brokers take it for the id of a host. */
export function isHostId(text: string): boolean {
  return HOST_ID.test(text);
}
