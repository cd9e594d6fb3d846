import { execFileSync } from "node:child_process";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, createServer, type TLSSocket } from "node:tls";
import { describe, expect, it } from "vitest";
import { Authority } from "../src/authority.ts";
import { createKeyPair, provePossession, provesPossession } from "../src/key-pair.ts";

const hour = 3_600_000;
const nowMs = Date.now();
const { authority, privateKey } = Authority.create({ name: "test", validityMs: 24 * hour, nowMs });
const own = new X509Certificate(authority.certificate);

function issued(request: Partial<Parameters<Authority["issue"]>[0]> = {}, by = authority) {
  const keys = createKeyPair();
  const certificate = by.issue({
    publicKey: keys.publicKey,
    name: "a",
    hosts: [],
    validityMs: hour,
    nowMs,
    ...request,
  });
  return { certificate, key: keys.privateKey, parsed: new X509Certificate(certificate) };
}

describe("an authority", () => {
  it("signs itself, as one that may sign ends only", () => {
    expect([own.ca, own.subject, own.issuer]).toEqual([true, "CN=test", "CN=test"]);
    expect(own.verify(own.publicKey)).toBe(true);
  });

  it("signs certificates of servers, with the names that they are reached by", () => {
    const { parsed } = issued({
      hosts: ["a.example", "127.0.0.1", "::1", "2001:db8::a:0:0:7"],
      uri: "spiffe://mon/broker/a",
    });
    expect([parsed.ca, parsed.issuer]).toEqual([false, "CN=test"]);
    expect(parsed.verify(own.publicKey)).toBe(true);
    expect(parsed.checkIssued(own)).toBe(true);
    expect(parsed.subjectAltName?.split(", ")).toEqual([
      "DNS:a.example",
      "IP Address:127.0.0.1",
      "IP Address:0:0:0:0:0:0:0:1",
      "IP Address:2001:DB8:0:0:A:0:0:7",
      "URI:spiffe://mon/broker/a",
    ]);
    expect(parsed.keyUsage).toEqual(["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]);
    expect(issued({ uri: "spiffe://mon/admin/ann" }).parsed.keyUsage).toEqual(["1.3.6.1.5.5.7.3.2"]);
  });

  it.each([
    ["in this century's first half", Date.UTC(2030, 0, 2, 3, 4, 5), "Jan  2 03:04:05 2030 GMT"],
    ["in its second", Date.UTC(2060, 0, 2, 3, 4, 5), "Jan  2 03:04:05 2060 GMT"],
  ])("writes when they end, %s", (_, endMs, text) => {
    const { parsed } = issued({ validityMs: endMs - nowMs });
    expect(parsed.validTo).toBe(text);
    expect(new Date(parsed.validFrom).getTime()).toBe(Math.floor((nowMs - hour) / 1_000) * 1_000);
  });

  it("lets them begin later than an hour before, not earlier", () => {
    const begins = (notBeforeMs: number): number => issued({ notBeforeMs }).parsed.validFromDate.getTime();
    const second = Math.floor(nowMs / 1_000) * 1_000;
    expect([begins(second - 60_000), begins(second - 2 * hour)]).toEqual([second - 60_000, second - hour]);
  });

  it("goes on from what was kept of it", () => {
    const again = Authority.from(authority.certificate, privateKey);
    const { parsed } = issued({}, again);
    expect([parsed.verify(own.publicKey), parsed.checkIssued(own)]).toEqual([true, true]);
  });

  it("is none with another's key, the certificate of an end, or a key of another kind", () => {
    const end = issued();
    const rsa = generateKeyPairSync("rsa", { modulusLength: 2_048 }).privateKey;
    const pem = rsa.export({ type: "pkcs8", format: "pem" }).toString();
    expect(() => Authority.from(authority.certificate, end.key)).toThrow(
      "the key does not belong to the certificate",
    );
    expect(() => Authority.from(end.certificate, end.key)).toThrow(
      "the certificate is not one of an authority",
    );
    expect(() => Authority.from(authority.certificate, pem)).toThrow(
      "expected a key on P-256, got one of rsa",
    );
    expect(() => Authority.from("nothing", privateKey)).toThrow("not a certificate and a private key");
  });

  it("signs names with underscores, as Docker Compose gives them", () => {
    const { parsed } = issued({ hosts: ["mon_broker_1", "db_1.example"] });
    expect(parsed.checkHost("mon_broker_1")).toBe("mon_broker_1");
    expect(parsed.subjectAltName).toContain("DNS:mon_broker_1, DNS:db_1.example");
  });

  it("signs no host, URI or key that is none", () => {
    for (const host of ["", "a b", "-a", "a..b", "a,DNS:b", "*", "x".repeat(254)])
      expect(() => issued({ hosts: [host] })).toThrow("expected a host name or an address");
    for (const uri of ["a", 'spiffe://mon/"', "spiffe://mon/a, DNS:b", "spiffe://mon/\n"])
      expect(() => issued({ uri })).toThrow("expected a URI");
    expect(() => issued({ publicKey: Buffer.from("nothing") })).toThrow("not a public key in DER");
    const { publicKey } = generateKeyPairSync("ed25519");
    const other = publicKey.export({ type: "spki", format: "der" });
    expect(() => issued({ publicKey: other })).toThrow("expected a key on P-256, got one of ed25519");
  });

  it("is believed by TLS, on both sides", async () => {
    const server = issued({ hosts: ["localhost"] });
    const client = issued({ uri: "spiffe://mon/agent/a" });
    const ca = authority.certificate;
    const listener = createServer({
      cert: server.certificate,
      key: server.key,
      ca,
      requestCert: true,
      rejectUnauthorized: true,
      minVersion: "TLSv1.3",
    });
    listener.listen(0, "127.0.0.1");
    await once(listener, "listening");
    const { port } = listener.address() as AddressInfo;
    const accepted = once(listener, "secureConnection");
    const socket = connect({
      port,
      host: "127.0.0.1",
      servername: "localhost",
      ca,
      cert: client.certificate,
      key: client.key,
    });
    const [peer] = (await accepted) as [TLSSocket];
    expect([peer.authorized, peer.getPeerX509Certificate()?.subjectAltName]).toEqual([
      true,
      "URI:spiffe://mon/agent/a",
    ]);
    expect(socket.authorized).toBe(true);
    socket.destroy();
    peer.destroy();
    listener.close();
  });

  // Node includes the OpenSSL library but not its command. Where the command is missing, the handshake test above has to
  // suffice.
  it("is believed by OpenSSL at its strictest", () => {
    const directory = mkdtempSync(join(tmpdir(), "mon-certificates-"));
    try {
      const [ca, end] = [join(directory, "ca.pem"), join(directory, "end.pem")];
      writeFileSync(ca, authority.certificate);
      writeFileSync(end, issued({ hosts: ["a.example"], uri: "spiffe://mon/broker/a" }).certificate);
      const args = ["verify", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", "a.example"];
      expect(execFileSync("openssl", [...args, "-CAfile", ca, end], { encoding: "utf8" })).toContain(": OK");
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("a proof", () => {
  it("is that of one key and one challenge", () => {
    const keys = createKeyPair();
    const proof = provePossession(keys.privateKey, "a");
    expect(provesPossession(keys.publicKey, "a", proof)).toBe(true);
    expect(provesPossession(keys.publicKey, "b", proof)).toBe(false);
    expect(provesPossession(createKeyPair().publicKey, "a", proof)).toBe(false);
    expect(provesPossession(Buffer.from("nothing"), "a", proof)).toBe(false);
  });
});
