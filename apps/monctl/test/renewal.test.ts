import { X509Certificate } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { runToEnd } from "./support/run.ts";

it("keeps the names of a broker's certificate when it is renewed, and says what to run without the CA's key", async () => {
  await using temp = await TempDirectory.create();
  const names = () => new X509Certificate(readFileSync(join(temp.path, "broker.pem"))).subjectAltName!;
  const renew = (...args: string[]) =>
    runToEnd(["tls", "issue", "broker", "a", "--ca-dir", temp.path, "--out", temp.path, "--force", ...args]);
  await runToEnd([
    "tls",
    "init",
    "--node-id",
    "a",
    "--host",
    "a.test",
    "--host",
    "console.test",
    "--host",
    "2001:db8::7",
    "--out",
    temp.path,
  ]);
  const first = names();
  for (const args of [[], ["--host", "a.test"]]) {
    expect((await renew(...args)).code).toBe(0);
    expect(names()).toBe(first);
  }
  expect((await renew("--host", "a.test", "--replace-hosts")).stderr).toContain(
    "dropped from the certificate: console.test, 2001:db8::7",
  );
  expect(names()).not.toContain("console.test");
  rmSync(join(temp.path, "ca.key"));
  expect(await renew()).toMatchObject({ code: 2, stderr: expect.stringContaining("monctl token join a") });
});
