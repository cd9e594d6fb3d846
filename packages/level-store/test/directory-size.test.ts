import { expect, it } from "vitest";
import { DirectorySize } from "../src/database/directory-size.ts";

it("looks at thousands of files once at a time and seldom, and lets no caller wait for a second look", async () => {
  const looks: ((bytes: number) => void)[] = [];
  const list = () =>
    new Promise<{ bytes: number }[]>((resolve) =>
      looks.push((bytes) => resolve(Array(3_000).fill({ bytes }))),
    );
  let nowMs = 0;
  const size = new DirectorySize(list, () => nowMs);
  const first = [size.bytes(), size.bytes()];
  looks[0]!(1);
  expect(await Promise.all(first)).toEqual([3_000, 3_000]);
  nowMs = 59_000;
  expect([await size.bytes(), looks.length]).toEqual([3_000, 1]);
  nowMs = 60_000;
  expect([await size.bytes(), await size.bytes(), looks.length]).toEqual([3_000, 3_000, 2]);
  looks[1]!(2);
  await expect.poll(() => size.bytes()).toBe(6_000);
});
