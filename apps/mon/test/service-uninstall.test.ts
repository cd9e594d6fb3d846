import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { uninstall } from "../src/service-uninstall.ts";

it("removes a unit, and deletes data and keys only on request", async () => {
  await using temp = await TempDirectory.create();
  using _log = vi.spyOn(console, "log").mockImplementation(() => {});
  using _errors = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const files = [
    "etc/systemd/system/mon-broker.service",
    "etc/systemd/system/mon-agent.service",
    "var/lib/mon/a",
    "var/lib/mon-agent/a",
    "etc/mon/ca.key",
  ];
  for (const file of files) {
    mkdirSync(dirname(join(temp.path, file)), { recursive: true });
    writeFileSync(join(temp.path, file), "");
  }
  const after = (...args: string[]) => [
    uninstall([...args, "--root", temp.path]),
    files.map((file) => Number(existsSync(join(temp.path, file)))).join(""),
  ];
  expect(after("broker", "--delete-keys")).toEqual([1, "11111"]);
  expect(after("broker")).toEqual([0, "01111"]);
  expect(after("agent", "--delete-data")).toEqual([0, "00101"]);
  expect(after("broker", "--delete-data", "--delete-keys")).toEqual([0, "00000"]);
  expect(after("both")[0]).toBe(2);
});
