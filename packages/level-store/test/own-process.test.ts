import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { temporaryDirectory } from "./directory.ts";

const run = promisify(execFile);
const root = fileURLToPath(new URL("..", import.meta.url));

/** Stores a report, lets a worker thread flush it, and prints what is read then. */
const program = `
const { LevelStore } = await import("./src/index.ts");
const { fragmentFromSamples } = await import("@mon/store");
await using store = new LevelStore({ directory: process.env.STORE_DIRECTORY, now: Date.now });
await store.open();
const sample = { name: "a", labels: [], value: 42, kind: 1, flags: 0 };
await store.write([fragmentFromSamples("h", 1_000, [sample])]);
await store.pack(1e12);
for await (const { columns } of store.read({ hostId: "h", startMs: 0, endMs: 1e12 })) {
  console.log(columns[0].values[0], (await store.stats()).headBytes);
}
`;

it("flushes in a worker thread when it runs from its sources, outside of any test runner", async () => {
  const flags = ["--conditions=@mon/source", "--no-warnings", "--input-type=module", "--eval", program];
  const env = { ...process.env, STORE_DIRECTORY: join(await temporaryDirectory(), "db") };
  const { stdout } = await run(process.execPath, flags, { cwd: root, env });
  expect(stdout).toBe("42 0\n");
});
