import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { get as getPlain } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { Code, createClient } from "@connectrpc/connect";
import { createConnectTransport, createGrpcTransport } from "@connectrpc/connect-node";
import { createKeyPair, provePossession } from "@mon/certificates";
import { AdminService, BrokerState, EnrollService, MonitorService, PeerHealth } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess, certificateArgs, runBroker } from "../../../tools/harness/broker-process.ts";
import { TestAuthority, type TestCertificate } from "../../../tools/harness/certificate.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { ExitCode } from "../src/exit-code.ts";
import { reportOf } from "./support/reports.ts";

const timeout = 300_000;
const authority = new TestAuthority();
const stranger = new TestAuthority("another authority");

let broker: BrokerProcess;
beforeAll(async () => {
  broker = await BrokerProcess.start({ authority });
}, timeout);
afterAll(() => broker[Symbol.asyncDispose]());

/** A GET over TLS. */
async function fetched(path: string, ca: string): Promise<{ status: number | undefined; body: string }> {
  const request = get(`${broker.httpUrl}${path}`, { ca });
  const [response] = await once(request, "response");
  return { status: response.statusCode, body: await text(response) };
}

/** Opens a TLS connection and waits for its handshake. */
async function handshake(port: number, options: object): Promise<TLSSocket> {
  const socket = connectTls({ port, host: "127.0.0.1", ca: authority.certificate, ...options });
  await once(socket, "secureConnect");
  return socket;
}

describe("port 7400 with a certificate", { timeout }, () => {
  it("takes reports and answers queries, by TLS 1.3 and HTTP/2", async () => {
    const nowMs = Date.now();
    const reports = [reportOf("tls-1", nowMs, [{ name: "up", value: 1 }])];
    const outcomes: number[] = [];
    const requests = async function* () {
      yield { sequence: 1, reports };
    };
    for await (const { outcome } of broker.monitor.report(requests())) outcomes.push(outcome!.reportsStored);
    expect(outcomes).toEqual([1]);
    const { hosts } = await broker.query.queryLatest({ hosts: ["tls-1"] });
    expect(hosts[0]!.values).toMatchObject([{ sample: { name: "up", value: 1 } }]);
    const socket = await handshake(broker.grpcPort, { ALPNProtocols: ["h2"] });
    expect([socket.getProtocol(), socket.alpnProtocol]).toEqual(["TLSv1.3", "h2"]);
    socket.destroy();
  });

  it("refuses TLS 1.2, and a caller who does not speak HTTP/2", async () => {
    await expect(
      handshake(broker.grpcPort, { maxVersion: "TLSv1.2", ALPNProtocols: ["h2"] }),
    ).rejects.toThrow(/protocol version/i);
    await expect(handshake(broker.grpcPort, { ALPNProtocols: ["http/1.1"] })).rejects.toThrow(
      /no application protocol/i,
    );
  });

  it("answers nothing in plain text, and serves on", async () => {
    const session = connectHttp2(`http://127.0.0.1:${broker.grpcPort}`);
    const settings: unknown[] = [];
    session.on("remoteSettings", (received) => settings.push(received)).on("error", () => {});
    await once(session, "close");
    expect(settings).toEqual([]);
    const plain = createClient(
      MonitorService,
      createGrpcTransport({ baseUrl: `http://127.0.0.1:${broker.grpcPort}` }),
    );
    await expect(plain.push({ reports: [] })).rejects.toMatchObject({
      code: expect.toSatisfy((code: Code) => code !== Code.InvalidArgument),
    });
    expect((await broker.admin.status({})).state).toBe(BrokerState.SERVING);
  });

  it.each([
    ["another authority", { ca: stranger.certificate }],
    ["the system's authorities", {}],
  ])("is refused by a caller who trusts %s", async (_, nodeOptions) => {
    const transport = createGrpcTransport({ baseUrl: broker.grpcUrl, nodeOptions });
    await expect(createClient(AdminService, transport).status({})).rejects.toThrow(/certificate/);
  });

  it("is refused by a caller who wants another name", async () => {
    const refused = handshake(broker.grpcPort, { ALPNProtocols: ["h2"], servername: "broker.example" });
    await expect(refused).rejects.toMatchObject({ code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  });
});

describe("port 7480 with a certificate", { timeout }, () => {
  it("answers to the names of its certificate, also a renewed one, and to those of the configuration", async () => {
    await using temp = await TempDirectory.create();
    const certify = (host: string): Promise<string[]> =>
      certificateArgs(temp.path, authority.issue(undefined, ["127.0.0.1", host]));
    const names = ["cluster.advertisedHost=mon-1.example.org", 'listen.hostNames=["*.mon.svc"]'];
    const args = [...(await certify("old.example.org")), ...names.flatMap((name) => ["--set", name])];
    await using named = await BrokerProcess.start({ args });
    const statusOf = async (host: string): Promise<number | undefined> => {
      const options = { ca: authority.certificate, servername: "any", headers: { host } };
      const request = get(`https://127.0.0.1:${named.httpPort}/healthz`, {
        ...options,
        checkServerIdentity: () => undefined,
      });
      const [response] = await once(request, "response");
      response.resume();
      return response.statusCode;
    };
    const hosts = ["old.example.org", "new.example.org", "mon-1.example.org", "a.mon.svc", "evil.example"];
    expect(await Promise.all(hosts.map(statusOf))).toEqual([200, 421, 200, 200, 421]);
    await certify("new.example.org");
    named.signal("SIGHUP");
    await named.logged("certificates reloaded");
    expect(await Promise.all(hosts.map(statusOf))).toEqual([421, 200, 200, 200, 421]);
  });

  it("serves health, metrics and calls", async () => {
    expect(await fetched("/healthz", authority.certificate)).toEqual({ status: 200, body: "ok\n" });
    expect((await fetched("/metrics", authority.certificate)).body).toContain("mon_intake_");
    const transport = createConnectTransport({
      httpVersion: "1.1",
      baseUrl: broker.httpUrl,
      nodeOptions: { ca: authority.certificate },
    });
    const { state } = await createClient(AdminService, transport).status({});
    expect(state).toBe(BrokerState.SERVING);
  });

  it("answers nothing in plain text, and serves on", async () => {
    const request = getPlain(`http://127.0.0.1:${broker.httpPort}/healthz`);
    const [error] = await Promise.race([
      once(request, "error"),
      once(request, "response").then(() => ["answered"]),
    ]).catch((reason: unknown) => [reason]);
    expect(error).toMatchObject({ code: "ECONNRESET" });
    expect((await fetched("/healthz", authority.certificate)).status).toBe(200);
  });

  it("refuses TLS 1.2, and is refused by a caller who trusts another authority", async () => {
    await expect(handshake(broker.httpPort, { maxVersion: "TLSv1.2" })).rejects.toThrow(/protocol version/i);
    await expect(fetched("/healthz", stranger.certificate)).rejects.toThrow(/certificate/);
  });
});

describe("certificates of callers and brokers", { timeout }, () => {
  /** A broker with certificates at all ports, and the directory of their files. */
  async function secured() {
    const temp = await TempDirectory.create();
    const file = (name: string): string => join(temp.path, name);
    const write = async (name: string, { certificate, key }: TestCertificate): Promise<void> => {
      await Promise.all([writeFile(file(`${name}.pem`), certificate), writeFile(file(`${name}.key`), key)]);
    };
    await write("port", authority.issue());
    await write("peer", authority.issue("spiffe://mon/broker/a"));
    await writeFile(file("ca.pem"), authority.certificate);
    await writeFile(file("ca.key"), authority.key);
    const settings = {
      "tls.certFile": file("port.pem"),
      "tls.keyFile": file("port.key"),
      "tls.clientCaFile": file("ca.pem"),
      "cluster.tls.certFile": file("peer.pem"),
      "cluster.tls.keyFile": file("peer.key"),
      "cluster.tls.caFile": file("ca.pem"),
      "cluster.tls.caKeyFile": file("ca.key"),
      "store.kind": "memory",
    };
    const set = Object.entries(settings).flatMap(([path, value]) => ["--set", `${path}=${value}`]);
    const args = ["--node-id", "a", "--bootstrap", "--peer-port", "0", ...set];
    const process = await BrokerProcess.start({ dataDir: file("data"), args });
    const adminOf = (uri: string) => {
      const { certificate: cert, key } = authority.issue(uri);
      const nodeOptions = { ca: authority.certificate, cert, key };
      const baseUrl = `https://127.0.0.1:${process.grpcPort}`;
      return createClient(AdminService, createGrpcTransport({ baseUrl, nodeOptions }));
    };
    return {
      process,
      write,
      adminOf,
      async [Symbol.asyncDispose]() {
        await process[Symbol.asyncDispose]();
        await temp[Symbol.asyncDispose]();
      },
    };
  }

  it("say who a caller is; the peer port accepts brokers only, and other ports refuse them", async () => {
    await using broker = await secured();
    expect((await broker.adminOf("spiffe://mon/admin/ann").status({})).state).toBe(BrokerState.SERVING);
    await expect(broker.adminOf("spiffe://mon/agent/web-1").status({})).rejects.toMatchObject({
      code: Code.PermissionDenied,
    });
    await expect(broker.adminOf("spiffe://mon/broker/a").status({})).rejects.toMatchObject({
      code: Code.PermissionDenied,
    });
    const { certificate: cert, key } = authority.issue("spiffe://mon/admin/ann");
    const session = connectHttp2(`https://127.0.0.1:${broker.process.peerPort}`, {
      ca: authority.certificate,
      cert,
      key,
    });
    session.on("error", () => {});
    const pinged = new Promise<boolean>((resolve) => {
      session.once("close", () => resolve(false));
      session.once("remoteSettings", () => session.ping((error) => resolve(error === null)));
    });
    expect(await pinged).toBe(false);
  });

  it("of a broker are signed for who shows a join token and has the key, for that broker, and once", async () => {
    await using broker = await secured();
    const admin = broker.adminOf("spiffe://mon/admin/ann");
    const { token: joinToken } = await admin.createJoinToken({ nodeId: "b" });
    const baseUrl = `https://127.0.0.1:${broker.process.grpcPort}`;
    const nodeOptions = { ca: authority.certificate };
    const { enroll } = createClient(EnrollService, createGrpcTransport({ baseUrl, nodeOptions }));
    const { privateKey, publicKey } = createKeyPair();
    const proof = provePossession(privateKey, `mon enroll\n${joinToken}`);
    const request = { joinToken, nodeId: "b", hosts: ["b.example"], publicKey, proof };
    const another = createKeyPair().publicKey;
    const mistakes: [Partial<typeof request>, Code][] = [
      [{ nodeId: "a" }, Code.Unauthenticated],
      [{ joinToken: `${joinToken.slice(0, -1)}~` }, Code.Unauthenticated],
      [{ publicKey: another }, Code.InvalidArgument],
      [{ hosts: ["b.example, URI:spiffe://mon/admin/b"] }, Code.InvalidArgument],
      [{ hosts: [] }, Code.InvalidArgument],
    ];
    for (const [wrong, code] of mistakes)
      await expect(enroll({ ...request, ...wrong })).rejects.toMatchObject({ code });
    // Behind a proxy, other clients may send wrong tokens from the same address.
    for (let i = 0; i < 5; i++)
      await expect(enroll({ ...request, nodeId: "a" })).rejects.toThrow("join token");
    const answers = await Promise.allSettled([enroll(request), enroll(request), enroll(request)]);
    const signed = answers.filter((answer) => answer.status === "fulfilled").map(({ value }) => value);
    expect(signed).toHaveLength(1);
    const certificate = new X509Certificate(signed[0]!.certificate);
    expect(certificate.verify(new X509Certificate(authority.certificate).publicKey)).toBe(true);
    expect(certificate.subjectAltName).toBe("DNS:b.example, URI:spiffe://mon/broker/b");
    expect(broker.process.stdout).not.toContain(joinToken.slice("monjoin_0123456789abcdef_".length));
  });

  it("are read again at a signal, for all ports, unless they cannot be used", async () => {
    await using broker = await secured();
    const { grpcPort, httpPort, peerPort } = broker.process;
    const peer = authority.issue("spiffe://mon/broker/b");
    const shown = async (): Promise<string[]> => {
      const serials = [];
      for (const port of [grpcPort, httpPort, peerPort!]) {
        const own = { cert: peer.certificate, key: peer.key };
        const ALPNProtocols = [port === httpPort ? "http/1.1" : "h2"];
        const socket = await handshake(port, { ALPNProtocols, ...own });
        serials.push(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      }
      return serials;
    };
    const serialOf = ({ certificate }: TestCertificate): string =>
      new X509Certificate(certificate).serialNumber;
    const before = await shown();
    await broker.write("port", { ...authority.issue(), key: authority.issue().key });
    broker.process.signal("SIGHUP");
    await broker.process.logged("kept the certificates: the new ones cannot be used");
    expect(await shown()).toEqual(before);
    const next = { port: authority.issue(), peer: authority.issue("spiffe://mon/broker/a") };
    for (const [name, files] of Object.entries(next)) await broker.write(name, files);
    broker.process.signal("SIGHUP");
    await broker.process.logged("certificates reloaded");
    const [port, own] = [serialOf(next.port), serialOf(next.peer)];
    expect(await shown()).toEqual([port, port, own]);
  });
});

describe("certificates between brokers", { timeout: 2 * timeout }, () => {
  it("are taken up when their files change, and shown to brokers that trust a new authority alone", async () => {
    await using temp = await TempDirectory.create();
    const file = (name: string): string => join(temp.path, name);
    const issue = async (signer: TestAuthority): Promise<void> => {
      for (const nodeId of ["a", "b"]) {
        const { certificate, key } = signer.issue(`spiffe://mon/broker/${nodeId}`);
        await writeFile(file(`${nodeId}.key`), key);
        await writeFile(file(`${nodeId}.pem`), certificate);
      }
    };
    const start = async (nodeId: string, ...args: string[]): Promise<BrokerProcess> => {
      const files = { certFile: `${nodeId}.pem`, keyFile: `${nodeId}.key`, caFile: "ca.pem" };
      const set = Object.entries(files).flatMap(([key, name]) => [
        "--set",
        `cluster.tls.${key}=${file(name)}`,
      ]);
      const own = ["--node-id", nodeId, "--set", "store.kind=memory", ...set, ...args];
      return await BrokerProcess.start({ dataDir: file(nodeId), args: own });
    };
    await writeFile(file("ca.pem"), authority.certificate);
    await issue(authority);
    await using a = await start("a", "--bootstrap", "--peer-port", "0");
    await using before = await start("b", "--join", `127.0.0.1:${a.peerPort}`, "--peer-port", "0");
    /** Returns the health of the other broker, as this one sees it from its own heartbeats. */
    const judged = async ({ admin }: BrokerProcess): Promise<PeerHealth | undefined> => {
      const { members } = await admin.listMembers({ stale: true });
      return members.find(({ health }) => health !== PeerHealth.UNSPECIFIED)?.health;
    };
    for (const broker of [a, before])
      await vi.waitFor(async () => expect(await judged(broker)).toBe(PeerHealth.ALIVE), waiting);

    const next = new TestAuthority("the next");
    await writeFile(file("ca.pem"), authority.certificate + next.certificate);
    await issue(next);
    const isRenewed = async (port: number, ca: string): Promise<void> => {
      const { certificate: cert, key } = next.issue("spiffe://mon/broker/c");
      (await handshake(port, { ca, cert, key, ALPNProtocols: ["h2"] })).destroy();
    };
    await vi.waitFor(() => isRenewed(a.peerPort!, next.certificate), waiting);
    await before.kill();
    await vi.waitFor(async () => expect(await judged(a)).not.toBe(PeerHealth.ALIVE), waiting);
    await writeFile(file("ca.pem"), next.certificate);
    await using after = await start("b", "--peer-port", `${before.peerPort}`);
    for (const broker of [a, after])
      await vi.waitFor(async () => expect(await judged(broker)).toBe(PeerHealth.ALIVE), waiting);
  });
});

describe("a broker whose certificate cannot be used", { timeout }, () => {
  it.each([
    ["is none", "tls.certFile", async () => ({ certificate: "nothing", key: authority.issue().key })],
    ["has no key that is one", "tls.keyFile", async () => ({ ...authority.issue(), key: "nothing" })],
    [
      "has the key of another",
      "tls.keyFile",
      async () => ({ ...authority.issue(), key: authority.issue().key }),
    ],
  ])("does not start when it %s, and says so in a line", async (_, path, make) => {
    await using directory = await TempDirectory.create();
    const args = await certificateArgs(directory.path, await make());
    const dataDir = `${directory.path}/data`;
    const ports = ["--grpc-port", "0", "--http-port", "0"];
    const { code, stderr } = await runBroker(["--data-dir", dataDir, ...ports, ...args]);
    expect([code, stderr.trimEnd().split("\n")]).toEqual([
      ExitCode.configInvalid,
      [expect.stringContaining(path)],
    ]);
    expect(stderr).not.toContain("PRIVATE");
  });

  it("does not start when its file is not there", async () => {
    await using directory = await TempDirectory.create();
    const args = await certificateArgs(directory.path, authority.issue());
    const missing = args.map((arg) => arg.replace("cert.pem", "none.pem"));
    const { code, stderr } = await runBroker(["--data-dir", `${directory.path}/data`, ...missing]);
    expect([code, stderr]).toEqual([
      ExitCode.configInvalid,
      expect.stringMatching(/tls\.certFile.*none\.pem/),
    ]);
  });
});
