/**
 * A set-up file of Vitest, which compares typed arrays element by element: seconds for a megabyte. Those with the same bytes
 * are equal at once; all others Vitest judges as usual.
 */
import { expect } from "vitest";

function haveSameBytes(a: unknown, b: unknown): true | undefined {
  if (!ArrayBuffer.isView(a) || !ArrayBuffer.isView(b) || a.constructor !== b.constructor) return undefined;
  return bytesOf(a).equals(bytesOf(b)) || undefined;
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer {
  // An empty view may be one of a detached buffer, which cannot be viewed again.
  return byteLength === 0 ? Buffer.alloc(0) : Buffer.from(buffer, byteOffset, byteLength);
}

// This file runs again for each test file of a worker, and the testers stay.
const added = Symbol.for("mon.equal-bytes");
if (!(added in globalThis)) {
  Object.assign(globalThis, { [added]: true });
  expect.addEqualityTesters([haveSameBytes]);
}
