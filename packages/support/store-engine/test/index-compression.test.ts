import { expect, it, vi } from "vitest";
import { checksumBytes, compressIndex, decompressIndex } from "../src/segments/format.ts";

// The sizes cover each form of a frame's header.
it.each([0, 255, 256, 65_791, 65_792, 1_000_000, 5_000_000])("restores an index of %d bytes", (size) => {
  const index = Buffer.alloc(size, '["device-123456",1,15000,30000,12],');
  const restored = decompressIndex(Buffer.concat([compressIndex(index), Buffer.alloc(checksumBytes)]));
  expect(restored.equals(index)).toBe(true);
});

it.each([1_000_000, 5_000_000])("does not join an index of %d bytes from small buffers", (size) => {
  const span = Buffer.concat([compressIndex(Buffer.alloc(size, "host")), Buffer.alloc(checksumBytes)]);
  using concat = vi.spyOn(Buffer, "concat");
  expect(decompressIndex(span).buffer.byteLength).toBe(size);
  expect(concat).not.toHaveBeenCalled();
});
