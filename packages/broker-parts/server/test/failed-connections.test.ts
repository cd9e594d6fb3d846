import { once } from "node:events";
import * as http from "node:http";
import * as http2 from "node:http2";
import * as https from "node:https";
import { type AddressInfo, connect, type Server, type Socket } from "node:net";
import { Duplex } from "node:stream";
import * as tls from "node:tls";
import { promisify } from "node:util";
import { RejectionLog } from "@mon/intake";
import { answerClientErrors } from "@mon/rpc";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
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

// A busy machine must not look like a stalled broker.
beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => void vi.useRealTimers());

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

/** What HAProxy sends for `option ssl-hello-chk`. */
const sslHelloCheck = Buffer.concat([
  Buffer.from("160300002d010000290300", "hex"),
  Buffer.from("....HAPROXYSSLCHK\nHAPROXYSSLCHK\n"),
  Buffer.from("000002000a0100", "hex"),
]);

/** Returns the first message of a TLS client. */
function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    tls.connect({ socket: new Duplex({ read() {}, write: (bytes: Buffer) => resolve(Buffer.from(bytes)) }) });
  });
}

/** Connects health checks and then the client, and expects that only the client is recorded. */
async function expectRecorded<Watched extends Server>(
  server: Watched,
  watch: (server: Watched, failed: FailedWrites) => void,
  client: Client,
  cause: string,
  checks: readonly Client[] = [],
): Promise<void> {
  const log = new RejectionLog(() => 0);
  watch(server, new FailedWrites(log));
  await using listening = server.listen(0, host);
  await once(listening, "listening");
  const { port } = server.address() as AddressInfo;
  for (const each of [plain(""), ...checks, client])
    await new Promise((resolve) =>
      each(port)
        .on("error", () => {})
        .on("close", resolve)
        .resume(),
    );
  const message = expect.stringContaining(`port ${port}: `);
  await vi.waitFor(() => expect(log.entries()).not.toEqual([]), waiting);
  await vi.waitFor(async () => expect(await promisify(server.getConnections).call(server)).toBe(0), waiting);
  expect(log.entries()).toMatchObject([{ cause, address: host, count: 1, message }]);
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

  it("records no client that closes its connection just after a stall", async () => {
    const afterStall: Client = (port) => {
      vi.advanceTimersByTime(1_000);
      return secure({})(port);
    };
    await expectRecorded(create(), watchHandshakes, http1Client, "tls_handshake", [afterStall]);
  });

  it("records no client that gives up before it has read the certificate", async () => {
    const hello = await clientHello();
    const leaving =
      (bytes: Buffer, leave: "destroy" | "resetAndDestroy"): Client =>
      (port) => {
        const socket = connect(port, host);
        socket.write(bytes, () => socket[leave]());
        return socket;
      };
    const checks = [hello, hello.subarray(0, 20), sslHelloCheck].flatMap((bytes) => [
      leaving(bytes, "destroy"),
      leaving(bytes, "resetAndDestroy"),
    ]);
    await expectRecorded(create(), watchHandshakes, secure({}), "tls_handshake", checks);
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
