import { once } from "node:events";
import * as http from "node:http";
import * as http2 from "node:http2";
import * as https from "node:https";
import { type AddressInfo, connect, type Server, type Socket } from "node:net";
import * as tls from "node:tls";
import { RejectionLog } from "@mon/intake";
import { answerClientErrors } from "@mon/rpc";
import { describe, expect, it, vi } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { watchHandshakes, watchHttp1, watchHttp2 } from "../src/ports/failed-connections.ts";
import { FailedWrites } from "../src/rejections/failed-writes.ts";

type Client = (port: number) => Socket;

const host = "127.0.0.1";
const authority = new TestAuthority();
const ca = authority.certificate;
const { certificate: cert, key } = authority.issue();
const certified = { cert, key, minVersion: "TLSv1.3" } as const;

const plain =
  (text: string): Client =>
  (port) =>
    connect(port, host).end(text);
const secure =
  (options: tls.ConnectionOptions): Client =>
  (port) =>
    tls.connect({ port, host, ALPNProtocols: ["h2", "http/1.1"], ...options });
const http1Client = plain("POST /v1/metrics HTTP/1.1\r\nhost: localhost\r\n\r\n");
const http2Client = plain("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** Connects a TCP health check and then the client, and expects that only the client is recorded. */
async function expectRecorded<Watched extends Server>(
  server: Watched,
  watch: (server: Watched, failed: FailedWrites) => void,
  client: Client,
  cause: string,
): Promise<void> {
  const log = new RejectionLog(() => 0);
  watch(server, new FailedWrites(log));
  await using listening = server.listen(0, host);
  await once(listening, "listening");
  const { port } = server.address() as AddressInfo;
  for (const each of [plain(""), client])
    await new Promise((resolve) =>
      each(port)
        .on("error", () => {})
        .on("close", resolve)
        .resume(),
    );
  const message = expect.stringContaining(`port ${port}: `);
  await vi.waitFor(
    () => expect(log.entries()).toMatchObject([{ cause, address: host, count: 1, message }]),
    waiting,
  );
}

describe.each([
  ["HTTP/1.1", (): Server => https.createServer(certified)],
  ["HTTP/2", (): Server => http2.createSecureServer(certified)],
])("a TLS port for %s", (_name, create) => {
  it.each([
    ["uses no TLS", http1Client],
    ["does not trust the certificate", secure({})],
    ["expects another name", secure({ ca, servername: "other.test" })],
    ["has only TLS 1.2", secure({ ca, maxVersion: "TLSv1.2" })],
  ])("records a client that %s", async (_name, client) => {
    await expectRecorded(create(), watchHandshakes, client, "tls_handshake");
  });
});

it.each([
  ["TLS", secure({})],
  ["HTTP/2", http2Client],
])("a plain HTTP/1.1 port records a client that sends %s", async (_name, client) => {
  const server = http.createServer();
  answerClientErrors(server);
  await expectRecorded(server, watchHttp1, client, "wrong_protocol");
});

it.each([
  ["TLS", secure({})],
  ["HTTP/1.1", http1Client],
])("a plain HTTP/2 port records a client that sends %s", async (_name, client) => {
  await expectRecorded(http2.createServer(), watchHttp2, client, "wrong_protocol");
});
