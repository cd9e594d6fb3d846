import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { ConfigFileWatch } from "../src/config-file-watch.ts";

const [old, next] = ["a: 1\nb: 1\n", "a: 2\nb: 2\n"];

/** The steps by which `mon.yaml` gets its next content, in a directory that is laid out as a ConfigMap's. */
const swaps: Record<string, (at: (name: string) => string) => (() => void)[]> = {
  "written in place": (at) =>
    ["", next.slice(0, 5), next].map((text) => () => writeFileSync(at("mon.yaml"), text)),
  "renamed over": (at) => [() => writeFileSync(at("new"), next), () => renameSync(at("new"), at("mon.yaml"))],
  "moved away and written again": (at) => [
    () => renameSync(at("mon.yaml"), at("mon.yaml~")),
    () => writeFileSync(at("mon.yaml"), `\uFEFF${next}`),
  ],
  "swapped as a ConfigMap is": (at) => [
    () => mkdirSync(at("..2")),
    () => writeFileSync(at("..2/mon.yaml"), next),
    () => symlinkSync("..2", at("..data_tmp")),
    () => renameSync(at("..data_tmp"), at("..data")),
    () => rmSync(at("..1"), { recursive: true }),
  ],
};

it.each(Object.keys(swaps))("reports a file that is %s once, and nothing from halfway", async (way) => {
  await using temp = await TempDirectory.create();
  const at = (name: string) => join(temp.path, name);
  mkdirSync(at("..1"));
  writeFileSync(at("..1/mon.yaml"), old);
  symlinkSync("..1", at("..data"));
  symlinkSync("..data/mon.yaml", at("mon.yaml"));
  const watch = new ConfigFileWatch(at("mon.yaml"), old);
  const seen = [await watch.look(), await watch.look()];
  for (const step of [...swaps[way]!(at), () => {}, () => {}]) {
    step();
    seen.push(await watch.look());
  }
  expect(seen.filter((text) => text !== undefined)).toEqual([next]);
});

it("never reports a file that stays empty or missing", async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "mon.yaml");
  const watch = new ConfigFileWatch(file, old);
  const seen = [await watch.look(), await watch.look()];
  writeFileSync(file, "\n");
  expect([...seen, await watch.look(), await watch.look()]).toEqual([
    undefined,
    undefined,
    undefined,
    undefined,
  ]);
});
