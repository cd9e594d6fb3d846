import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { providerConformance } from "@mon/hostmgr/conformance";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { runSnippet } from "../../../../tools/harness/readme-snippets.ts";
import { ProcessProvider, type ProcessProviderOptions } from "../../src/index.ts";
import { processesWith } from "../support/processes.ts";

const options = { signal: new AbortController().signal };
const request = { nodeId: "b4", key: "k1-1" };
const poll = { timeout: 60_000 };

let folder: string;
let stateFolder: string;

beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), "mon-processes-"));
  stateFolder = path.join(folder, "state");
});

/** Ends what a test has started, and nothing else: its programs all have the test's folder among their arguments. */
async function endAll(): Promise<void> {
  for (const pid of await processes()) process.kill(pid, "SIGKILL");
  await expect.poll(processes, poll).toEqual([]);
  await rm(folder, { recursive: true });
}

/** Returns the processes that this test started, once their shells have ended or executed their program. */
async function processes(): Promise<number[]> {
  return await vi.waitFor(async () => {
    const found = await processesWith(folder);
    expect(found.filter(({ command }) => command.includes("boot_id"))).toEqual([]);
    return found.map(({ pid }) => pid);
  }, poll);
}

function provider(more: Partial<ProcessProviderOptions> = {}): ProcessProvider {
  return new ProcessProvider({ command: ["tail", "-f", "/dev/null", "--", folder], stateFolder, ...more });
}

providerConformance("ProcessProvider", async () => ({
  providers: [provider(), provider()],
  count: async () => (await processes()).length,
  end: endAll,
}));

describe("a broker that is a process", () => {
  afterEach(endAll);

  it("has its id in its command line, and outlives the process that started it", async () => {
    const code = `
      import { ProcessProvider } from "@mon/hostmgr-node";
      const command = ["tail", "-f", "/dev/null", "--", ${JSON.stringify(folder)}, "--id={nodeId}"];
      const provider = new ProcessProvider({ command, stateFolder: ${JSON.stringify(stateFolder)} });
      await provider.create(${JSON.stringify(request)}, { signal: new AbortController().signal });
    `;
    await runSnippet(path.join(import.meta.dirname, "../.."), code);
    await expect.poll(() => provider().look("b4", options), poll).toBe("present");
    await expect.poll(processes, poll).toHaveLength(1);
    const [pid] = await processes();
    expect(await readFile(`/proc/${pid}/cmdline`, "utf8")).toContain("--id=b4");
  });

  it("has failed when it exited, or did not start", async () => {
    for (const [nodeId, command] of [
      ["b4", ["false"]],
      ["b5", ["/not/there"]],
    ] as const) {
      const short = provider({ command });
      await short.create({ ...request, nodeId }, options);
      await expect.poll(() => short.look(nodeId, options), poll).toBe("failed");
      expect(await short.list(options)).toEqual([nodeId]);
      await short.delete({ ...request, nodeId }, options);
      expect(await short.look(nodeId, options)).toBe("absent");
    }
  });

  it("is killed with its child processes when it does not exit in time", async () => {
    const ready = path.join(folder, "ready");
    const script = 'trap "" TERM; tail -f /dev/null -- "$1" & : > "$1"; wait; wait';
    const deaf = provider({ command: ["sh", "-c", script, "sh", ready], killAfterMs: 0 });
    await deaf.create(request, options);
    await expect.poll(() => readFile(ready, "utf8").catch(() => undefined), poll).toBe("");
    await provider().delete(request, options);
    expect(await deaf.look("b4", options)).toBe("present");
    // This provider allows a longer time before SIGKILL.
    await provider().delete(request, options);
    expect(await deaf.look("b4", options)).toBe("present");
    await deaf.delete(request, options);
    await expect.poll(() => deaf.look("b4", options), poll).toBe("absent");
    await expect.poll(processes, poll).toEqual([]);
  });

  it("is not confused with another process of the same id", async () => {
    await provider().create(request, options);
    await expect.poll(() => provider().look("b4", options), poll).toBe("present");
    const file = path.join(stateFolder, "b4@k1-1");
    const [pid, boot, started] = (await readFile(file, "utf8")).trim().split(" ");
    for (const other of [`${pid} ${boot} ${Number(started) - 1}\n`, `${pid} another-boot ${started}\n`]) {
      await writeFile(file, other);
      expect(await provider().look("b4", options)).toBe("failed");
      await provider({ killAfterMs: 0 }).delete(request, options);
      await provider({ killAfterMs: 0 }).delete(request, options);
      await rm(`${file}@told`);
    }
    await writeFile(file, `${pid} ${boot} ${started}\n`);
    expect(await provider().look("b4", options)).toBe("present");
  });

  it("is not started by a request that arrives after its end", async () => {
    await provider().create(request, options);
    await expect.poll(() => provider().look("b4", options), poll).toBe("present");
    await provider().delete(request, options);
    await expect.poll(() => provider().look("b4", options), poll).toBe("absent");
    await provider().create(request, options);
    await provider().create({ ...request, key: "k1-2" }, options);
    await expect.poll(() => provider().look("b4", options), poll).toBe("present");
    await expect.poll(processes, poll).toHaveLength(1);
  });

  it("needs a valid id", async () => {
    await expect(provider().create({ nodeId: "../b4", key: "k" }, options)).rejects.toMatchObject({
      code: "PROVIDER_REFUSED",
    });
  });
});
