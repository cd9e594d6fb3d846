import { expect, it, onTestFinished, vi } from "vitest";
import { residentMemoryBytes } from "../src/memory-limit.ts";

it("the last measurement of memory is returned while the process has no free descriptor", () => {
  const bytes = residentMemoryBytes();
  const rss = vi.spyOn(process.memoryUsage, "rss").mockImplementation(() => {
    throw new Error("EMFILE: too many open files, uv_resident_set_memory");
  });
  onTestFinished(() => rss.mockRestore());
  expect(bytes).toBeGreaterThan(0);
  expect(residentMemoryBytes()).toBe(bytes);
});
