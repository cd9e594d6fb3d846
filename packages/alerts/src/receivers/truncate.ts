const ellipsis = "…";

/** Shortens a string to at most `countMax` code points, of which the last is an ellipsis. */
export function truncate(text: string, countMax: number): string {
  if (text.length <= countMax) return text;
  const characters = Array.from(text.slice(0, 2 * countMax + 1));
  return characters.length <= countMax ? text : characters.slice(0, countMax - 1).join("") + ellipsis;
}

/** Shortens a string to at most `bytesMax` bytes of UTF-8, including an ellipsis. */
export function truncateBytes(text: string, bytesMax: number): string {
  if (Buffer.byteLength(text) <= bytesMax) return text;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax - Buffer.byteLength(ellipsis)));
  return text.slice(0, read) + ellipsis;
}
