const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder("utf-8", { fatal: true });

/** Returns a DataView over all of `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes an integer from 0 to 2^53 − 1 as eight big-endian bytes, so that byte order matches numeric order. */
export function putInteger(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value >>> 0);
}

/** Reads what {@link putInteger} wrote. */
export function getInteger(view: DataView, at: number): number {
  return view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
}

export function encodeText(text: string): Uint8Array {
  return textEncoder.encode(text);
}

/** @throws {TypeError} when the bytes are not valid UTF-8 */
export function decodeText(bytes: Uint8Array): string {
  return textDecoder.decode(bytes);
}
