import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, get as nodeGet, type ServerOptions } from "node:https";
import type { TlsConfig } from "@mon/config-file/internal";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { readBody } from "../src/body.ts";
import { HttpClient } from "../src/client.ts";
import { listen } from "./listen.ts";

const folder = await TempDirectory.create();
afterAll(() => folder[Symbol.asyncDispose]());
const pathOf = (name: string): string => `${folder.path}/${name}`;
const read = (name: string): string => readFileSync(pathOf(name), "utf8");

function issue(
  name: string,
  { issuer = "", isAuthority = false, key = "ec -pkeyopt ec_paramgen_curve:P-256" } = {},
): void {
  const command = `req -x509 -nodes -newkey ${key} -subj /CN=${name} -out ${name} -keyout ${name}.key
    ${issuer && `-CA ${issuer} -CAkey ${issuer}.key`} -addext basicConstraints=critical,CA:${isAuthority}
    -addext subjectAltName=IP:127.0.0.1,IP:::1,DNS:*.internal`;
  execFileSync("openssl", command.split(/\s+/), { cwd: folder.path, stdio: "pipe" });
}
issue("root", { isAuthority: true });
issue("intermediate", { isAuthority: true, issuer: "root" });
issue("server", { issuer: "intermediate" });
issue("sibling", { issuer: "intermediate" });
issue("forged", { issuer: "server" });
issue("installed");
issue("appliance", { key: "rsa:1024" });
mkdirSync(pathOf("certs"));
copyFileSync(pathOf("installed"), pathOf("certs/any-name"));

async function serve(chain = ["server", "intermediate", "root"], options: ServerOptions = {}): Promise<URL> {
  const identity = { cert: chain.map(read).join(""), key: read(`${chain[0]}.key`), ...options };
  return new URL((await listen(createServer(identity, (_, response) => response.end("ok")))).url);
}

async function get(url: URL, tls: TlsConfig = {}, client = new HttpClient({ tls })): Promise<string> {
  return String(await readBody(await client.request(url, { signal: new AbortController().signal }), 10));
}

const trusting = (name: string): TlsConfig => ({ ca: { file: pathOf(name) } });

it("trusts the system's authorities, without changing what the rest of the process trusts", async () => {
  vi.stubEnv("SSL_CERT_FILE", pathOf("root"));
  vi.stubEnv("SSL_CERT_DIR", `${pathOf("missing")}:${pathOf("certs")}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  // The authorities are read once for each instance of the module.
  vi.resetModules();
  const client = new (await import("../src/internal.ts")).HttpClient();
  const installed = await serve(["installed"]);
  expect([await get(await serve(), {}, client), await get(installed, {}, client)]).toEqual(["ok", "ok"]);
  await expect(once(nodeGet(installed), "response")).rejects.toThrow("self-signed");
});

it.each(["root", "intermediate", "server"])(
  "ca_file may have the %s, and the name is still checked",
  async (name) => {
    const url = await serve();
    for (const serverName of [undefined, "db.internal", "db.internal.", "::1"])
      expect(await get(url, { ...trusting(name), serverName })).toBe("ok");
    for (const serverName of ["db.test", "a.db.internal", "internal", "127.0.0.2"])
      await expect(get(url, { ...trusting(name), serverName })).rejects.toThrow("does not match");
  },
);

it.each(["sibling", "installed", "server.key"])(
  "with the ca_file %s, nothing else is trusted",
  async (name) => {
    await expect(get(await serve(), trusting(name))).rejects.toThrow("certificate");
  },
);

it.each([
  ["empty", ""],
  ["DER", new X509Certificate(read("root")).raw],
])("says so if ca_file is %s, unless it is not needed", async (name, content) => {
  writeFileSync(pathOf(name), content);
  const url = await serve();
  await expect(get(url, trusting(name))).rejects.toThrow("no certificate in PEM format");
  expect(await get(url, { ...trusting(name), skipsVerification: true })).toBe("ok");
});

it("a trusted certificate of a server cannot issue others", async () => {
  await expect(get(await serve(["forged", "server"]), trusting("server"))).rejects.toThrow("certificate");
});

it("a trusted certificate still expires", async () => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.UTC(2020, 0));
  const { certificate: cert, key } = new TestAuthority().issue();
  now.mockRestore();
  await expect(get(await serve(undefined, { cert, key }), { ca: { text: cert } })).rejects.toThrow("expired");
});

it("skips a damaged certificate in ca_file", async () => {
  const text = read("sibling").replace("MII", "AAA") + read("root").replaceAll("\n", "\r\n");
  expect(await get(await serve(), { ca: { text } })).toBe("ok");
});

it("a kept connection is not used once ca_file has changed", async () => {
  const [url, client] = [await serve(), new HttpClient({ tls: trusting("rotated") }, { keepsAlive: true })];
  onTestFinished(() => client.close());
  copyFileSync(pathOf("root"), pathOf("rotated"));
  expect(await get(url, {}, client)).toBe("ok");
  copyFileSync(pathOf("installed"), pathOf("rotated"));
  await expect(get(url, {}, client)).rejects.toThrow("certificate");
});

it("accepts a short RSA key, and TLS 1.0 only if min_version allows it", async () => {
  const ciphers = "DEFAULT:@SECLEVEL=0";
  expect(await get(await serve(["appliance"], { ciphers }), trusting("appliance"))).toBe("ok");
  const old = await serve(["appliance"], { ciphers, minVersion: "TLSv1", maxVersion: "TLSv1" });
  await expect(get(old, trusting("appliance"))).rejects.toThrow("protocol");
  expect(await get(old, { ...trusting("appliance"), minVersion: "TLSv1" })).toBe("ok");
});
