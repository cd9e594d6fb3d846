/** FNV-1a of a host's id, as {@link Fragment.hostHash} has it. */
export function hostHash(hostId: string): number {
  const { length } = hostId;
  let hash = 0x811c9dc5;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ hostId.charCodeAt(i), 0x01000193);
  return hash;
}
