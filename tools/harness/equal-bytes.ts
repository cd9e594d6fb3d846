/**
 * A Vitest set-up file that speeds up comparisons of typed arrays. Vitest compares them element by element, which takes
 * seconds per megabyte. Arrays with identical bytes now pass at once, and all others fall back to Vitest's comparison.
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

// This file runs again for each test file in a worker, but the tester must be added only once.
const added = Symbol.for("mon.equal-bytes");
if (!(added in globalThis)) {
  Object.assign(globalThis, { [added]: true });
  expect.addEqualityTesters([haveSameBytes]);
}
