import { expect, it, onTestFinished, vi } from "vitest";
import { privateMemoryBytes, residentMemoryBytes } from "../src/memory-limit.ts";

it("the last measurement of memory is returned while the process has no free descriptor", () => {
  const bytes = residentMemoryBytes();
  const rss = vi.spyOn(process.memoryUsage, "rss").mockImplementation(() => {
    throw new Error("EMFILE: too many open files, uv_resident_set_memory");
  });
  onTestFinished(() => rss.mockRestore());
  expect(bytes).toBeGreaterThan(0);
  expect(residentMemoryBytes()).toBe(bytes);
});

it("counts memory that the process writes to", () => {
  // The buffer is larger than the whole process, because the allocator may reuse free memory that is still resident.
  const filled = Buffer.alloc(privateMemoryBytes() + 64 * 2 ** 20, 1);
  expect(privateMemoryBytes()).toBeGreaterThanOrEqual(filled.length);
});
