import { mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemberState, PeerHealth } from "@mon/proto";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { startBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

let directory: string;
let passphrase: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "monctl-cluster-backup-"));
  passphrase = join(directory, "passphrase");
  await writeFile(passphrase, "correct horse battery\n");
});
afterEach(() => rm(directory, { recursive: true }));

describe("the files of a backup", () => {
  async function backUp(...more: string[]) {
    await using broker = await startBroker();
    const args = ["cluster", "backup", "--all", join(directory, "backup"), "--json", ...more];
    return await runToEnd([...args, "--broker", broker.url]);
  }

  it("are encrypted, and come back with their modes for the passphrase alone", async () => {
    const secret = "-----BEGIN PRIVATE KEY-----";
    const etc = join(directory, "etc");
    const out = join(directory, "again");
    await runToEnd(["tls", "init", "--node-id", "mon-1", "--out", etc]);
    const { stdout, stderr } = await backUp("--files", etc, "--passphrase-file", passphrase);
    const saved = JSON.parse(stdout).parts.at(-1);
    expect(saved).toMatchObject({ result: "8 files, encrypted", error: null });
    const sealed = await readFile(saved.file);
    expect([sealed.includes(secret), sealed.includes(Buffer.from(secret).toString("base64"))]).toEqual([
      false,
      false,
    ]);
    expect(`${stdout}${stderr}`).not.toContain("correct horse");
    expect((await stat(saved.file)).mode & 0o777).toBe(0o600);

    const restore = ["tls", "restore", saved.file, "--out", out, "--passphrase-file"];
    const wrong = join(directory, "wrong");
    await writeFile(wrong, "incorrect horse battery");
    expect(await runToEnd([...restore, wrong])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("the passphrase is wrong, or the file is damaged"),
    });
    expect((await runToEnd([...restore, passphrase])).code).toBe(0);
    expect((await readdir(out)).sort()).toEqual((await readdir(etc)).sort());
    for (const name of await readdir(etc)) {
      expect(await readFile(join(out, name))).toEqual(await readFile(join(etc, name)));
      expect((await stat(join(out, name))).mode).toBe((await stat(join(etc, name))).mode);
    }
    expect((await runToEnd([...restore, passphrase])).code).toBe(6);
    for (const name of ["broker.yaml", "ca.key"]) await writeFile(join(out, name), "edited");
    expect((await runToEnd([...restore, passphrase, "--force"])).stderr).toContain(
      "kept the existing broker.yaml",
    );
    expect(await readFile(join(out, "broker.yaml"), "utf8")).toBe("edited");
    expect(await readFile(join(out, "ca.key"))).toEqual(await readFile(join(etc, "ca.key")));

    for (const at of [4, 20, sealed.length - 1]) {
      const changed = Buffer.from(sealed);
      changed[at]! ^= 1;
      await writeFile(saved.file, changed);
      expect((await runToEnd([...restore, passphrase, "--force"])).code).toBe(1);
    }
  });

  it("need a passphrase that is not short, before anything is written", async () => {
    await writeFile(passphrase, "short");
    const { code, stderr } = await backUp("--files", directory, "--passphrase-file", passphrase);
    expect([code, stderr]).toEqual([2, expect.stringContaining("at least 12 characters")]);
    expect((await backUp("--files", directory)).code).toBe(2);
    expect(await readdir(directory)).toEqual(["passphrase"]);
  });
});

describe("a backup of all brokers", () => {
  it("names what could not be saved, exits 1, and has the rest", async () => {
    const members = (address: string) => [
      { facts: { nodeId: "b1", agentAddress: address }, state: MemberState.ACTIVE },
      // Port 9 of loopback: nothing listens there.
      {
        facts: { nodeId: "b2", agentAddress: "127.0.0.1:9" },
        state: MemberState.DOWN,
        health: PeerHealth.DOWN,
      },
    ];
    await using broker = await startBroker({
      admin: { listMembers: () => ({ clusterId: "c1", members: members("127.0.0.1:1") }) },
    });
    const args = ["cluster", "backup", "--all", join(directory, "backup"), "--json", "--broker", broker.url];
    const { code, stdout, stderr } = await runToEnd(args);
    const { failed, parts } = JSON.parse(stdout);
    expect([code, failed]).toEqual([
      1,
      parts.filter(({ error }: { error: unknown }) => error !== null).length,
    ]);
    expect(parts.map(({ what }: { what: string }) => what)).toEqual([
      "cluster",
      "reports of b1",
      "reports of b2",
    ]);
    expect(parts[2].error).toContain("127.0.0.1:9");
    expect(stderr).toContain(`${failed} of 3 parts failed`);
  });
});
