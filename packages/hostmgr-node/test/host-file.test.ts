import { once } from "node:events";
import { mkdir, mkdtemp, rename, rm, symlink, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { HostFile } from "../src/index.ts";

let folder = "";
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), "mon-host-file-"));
});
afterEach(() => rm(folder, { recursive: true }));

/** The lists and faults that a host file has reported, in order. Each is consumed once. */
class Told {
  readonly #lines: string[] = [];
  readonly #expectsNothing: boolean;
  readonly #events = new EventTarget();

  constructor(expectsNothing: boolean) {
    this.#expectsNothing = expectsNothing;
  }

  add(line: string): void {
    this.#lines.push(line);
    this.#events.dispatchEvent(new Event("told"));
  }

  get waiting(): number {
    return this.#lines.length;
  }

  /** Returns the next report. A file that is written in place may be read while it is still empty. */
  async next(): Promise<string> {
    for (;;) {
      while (this.#lines.length === 0) await once(this.#events, "told");
      const line = this.#lines.shift()!;
      if (!line.endsWith("got nothing") || this.#expectsNothing) return line;
    }
  }
}

/** Polls only once a minute, so any change that the test sees was found by the watch. */
async function watched(
  file: string,
  { pollMs = 60_000, expectsNothing = false } = {},
): Promise<{ told: Told } & AsyncDisposable> {
  const told = new Told(expectsNothing);
  const hostFile = new HostFile({
    file,
    pollMs,
    onHosts: (hosts) => told.add(hosts.map(({ hostId, address }) => hostId ?? address).join(" ")),
    onFault: ({ code, message }) => told.add(`${code} ${message}`),
  });
  await hostFile.start();
  return { told, [Symbol.asyncDispose]: () => hostFile.stop() };
}

const at = (...names: string[]): string => path.join(folder, ...names);
const yaml = (...hostIds: string[]): string => hostIds.map((hostId) => `- hostId: ${hostId}\n`).join("");

describe("a file of hosts", () => {
  it("is YAML or JSON", async () => {
    await writeFile(at("hosts.yaml"), "- targets: [10.0.0.7:7410]\n  labels: { zone: a }\n- hostId: web-1\n");
    await writeFile(at("hosts.json"), JSON.stringify([{ hostId: "web-2" }]));
    await using one = await watched(at("hosts.yaml"));
    await using two = await watched(at("hosts.json"));
    expect(await one.told.next()).toBe("10.0.0.7:7410 web-1");
    expect(await two.told.next()).toBe("web-2");
  });

  it("is read again when it is written in place, or another is renamed into its place", async () => {
    await writeFile(at("hosts.yaml"), yaml("a"));
    await using file = await watched(at("hosts.yaml"));
    expect(await file.told.next()).toBe("a");
    await writeFile(at("hosts.yaml"), yaml("a", "b"));
    expect(await file.told.next()).toBe("a b");
    for (const hostId of ["c", "d"]) {
      await writeFile(at("new"), yaml(hostId));
      await rename(at("new"), at("hosts.yaml"));
      expect(await file.told.next()).toBe(hostId);
    }
  });

  it("is read again when a link in its path changes, as in a mounted ConfigMap", async () => {
    for (const [version, hostId] of [
      ["..1", "a"],
      ["..2", "b"],
    ] as const) {
      await mkdir(at(version));
      await writeFile(at(version, "hosts.yaml"), yaml(hostId));
    }
    await symlink("..1", at("..data"));
    await symlink("..data/hosts.yaml", at("hosts.yaml"));
    await using file = await watched(at("hosts.yaml"));
    expect(await file.told.next()).toBe("a");
    await symlink("..2", at("..new"));
    await rename(at("..new"), at("..data"));
    expect(await file.told.next()).toBe("b");
  });

  it("is also polled, since a watch does not report changes of a linked file elsewhere", async () => {
    await mkdir(at("elsewhere"));
    await mkdir(at("here"));
    await writeFile(at("elsewhere", "list"), yaml("a"));
    await symlink("../elsewhere/list", at("here", "hosts.yaml"));
    await using file = await watched(at("here", "hosts.yaml"), { pollMs: 20 });
    expect(await file.told.next()).toBe("a");
    await writeFile(at("elsewhere", "list"), yaml("a", "b"));
    expect(await file.told.next()).toBe("a b");
  });

  it("is read when it or its folder is created, or the folder is replaced", async () => {
    await using file = await watched(at("later", "hosts.yaml"), { pollMs: 20 });
    expect(await file.told.next()).toContain("HOST_IO_BAD_FILE ENOENT");
    await mkdir(at("later"));
    await writeFile(at("later", "hosts.yaml"), yaml("a"));
    expect(await file.told.next()).toBe("a");
    await mkdir(at("other"));
    await writeFile(at("other", "hosts.yaml"), yaml("b"));
    await rename(at("later"), at("before"));
    await rename(at("other"), at("later"));
    // Between the two there is none.
    const next = await file.told.next();
    expect(next.includes("ENOENT") ? await file.told.next() : next).toBe("b");
  });

  it.each([
    ["empty", "", "expected a list of hosts, got nothing"],
    ["half written", "- host", "line 1: expected a mapping, got a string"],
    ["in another encoding", "\ufeff- hostId: a", "expected UTF-8, got other bytes on line 1"],
    ["no YAML", "- hostId: [a\n", "HOST_IO_BAD_FILE"],
    ["a list with a slip", "- hostid: a\n", 'got "hostid"'],
    ["a bomb of aliases", bomb(), "HOST_IO_BAD_FILE"],
  ])("that is %s leaves the last valid list in use, and is reported once", async (_, bad, complaint) => {
    await writeFile(at("hosts.yaml"), yaml("a"));
    await using file = await watched(at("hosts.yaml"), { pollMs: 20, expectsNothing: true });
    expect(await file.told.next()).toBe("a");
    const encoding = bad.startsWith("\ufeff") ? "utf16le" : "utf8";
    await writeFile(at("new"), bad, encoding);
    await rename(at("new"), at("hosts.yaml"));
    expect(await file.told.next()).toContain(complaint);
    await writeFile(at("new"), bad, encoding);
    await rename(at("new"), at("hosts.yaml"));
    await writeFile(at("new"), yaml("a", "b"));
    await rename(at("new"), at("hosts.yaml"));
    expect(await file.told.next()).toBe("a b");
    expect(file.told.waiting).toBe(0);
  });

  it("that is deleted leaves the last valid list, and causes no event when it comes back unchanged", async () => {
    await writeFile(at("hosts.yaml"), yaml("a"));
    await using file = await watched(at("hosts.yaml"));
    expect(await file.told.next()).toBe("a");
    await unlink(at("hosts.yaml"));
    expect(await file.told.next()).toContain("ENOENT");
    await writeFile(at("hosts.yaml"), yaml("a"));
    await writeFile(at("new"), yaml("c"));
    await rename(at("new"), at("hosts.yaml"));
    expect(await file.told.next()).toBe("c");
  });

  it("is not read beyond the limit of its size", async () => {
    await writeFile(at("hosts.json"), " ".repeat(16_777_217));
    await writeFile(at("hosts.yaml"), "#".repeat(1_048_577));
    await using json = await watched(at("hosts.json"));
    await using file = await watched(at("hosts.yaml"));
    expect(await json.told.next()).toContain("the file has 16777217 bytes");
    expect(await file.told.next()).toContain("expected at most 1048576 bytes of YAML, got 1048577");
  });

  it("causes no events after a stop, which is idempotent and safe before the start", async () => {
    await writeFile(at("hosts.yaml"), yaml("a"));
    const said: string[] = [];
    const options = { onHosts: () => said.push("hosts"), onFault: () => said.push("fault") };
    const file = new HostFile({ file: at("hosts.yaml"), pollMs: 5, ...options });
    await file.stop();
    await file.start();
    const other = new HostFile({ file: at("hosts.yaml"), pollMs: 5, ...options });
    const starting = other.start();
    await Promise.all([other.stop(), other.stop(), starting]);
    expect(said).toEqual([]);
  });
});

/** Returns YAML whose aliases expand to a billion entries. */
function bomb(): string {
  const lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"];
  for (let i = 1; i < 10; i++)
    lines.push(
      `a${i}: &a${i} [${Array(10)
        .fill(`*a${i - 1}`)
        .join(", ")}]`,
    );
  return lines.join("\n");
}
