import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import http, { type RequestListener } from "node:http";
import https from "node:https";
import net from "node:net";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { ConfigSection, readHttpClientConfig } from "@mon/config-file/internal";
import { describe, expect, it, onTestFinished } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { readBody } from "../src/body.ts";
import { HttpClient, type HttpClientOptions, type HttpRequest } from "../src/client.ts";
import { listen } from "./listen.ts";

const authority = new TestAuthority();
const { certificate: cert, key } = authority.issue();
const trusting = { tls_config: { ca: authority.certificate } };

/** Responds with the request, or with the status and location that its query names. */
const echo: RequestListener = async (request, response) => {
  const { method, url = "", headers, socket } = request;
  const query = new URL(url, "http://localhost").searchParams;
  response.statusCode = Number(query.get("status") ?? 200);
  response.setHeader("location", query.get("to") ?? url);
  response.end(
    JSON.stringify({ method, url, ...headers, body: await text(request), port: socket.remotePort }),
  );
};

const listenEcho = () => listen(http.createServer(echo));

function clientOf(settings: object = {}, options?: HttpClientOptions) {
  const client = new HttpClient(readHttpClientConfig(ConfigSection.parse(JSON.stringify(settings))), options);
  onTestFinished(() => client.close());
  return async (url: string, request: Partial<HttpRequest> = {}) => {
    const response = await client.request(new URL(url), { signal: new AbortController().signal, ...request });
    return { status: response.statusCode, ...JSON.parse(String(await readBody(response, 10_000))) };
  };
}

function forward(socket: Duplex, port: number): void {
  const upstream = net.connect(port, "127.0.0.1");
  upstream.on("error", () => {}).on("close", () => socket.end().resume());
  socket
    .on("error", () => {})
    .pipe(upstream)
    .pipe(socket);
}

describe("credentials", () => {
  it("are read from their files for each request", async () => {
    await using folder = await TempDirectory.create();
    const [file, { url }] = [`${folder.path}/secret`, await listenEcho()];
    const send = clientOf({
      bearer_token_file: file,
      http_headers: { "X-Key": { values: ["a"], files: [file] } },
    });
    await expect(send(url)).rejects.toThrow(file);
    for (const secret of ["first", "second"]) {
      await writeFile(file, `${secret}\n`);
      expect(await send(url)).toMatchObject({ authorization: `Bearer ${secret}`, "x-key": `a, ${secret}` });
    }
  });

  it("follow a redirect only on the same host, and not from HTTPS to HTTP", async () => {
    const [plain, secure] = [await listenEcho(), await listen(https.createServer({ cert, key }, echo))];
    const send = clientOf({
      ...trusting,
      bearer_token: "hunter2",
      http_headers: { key: { secrets: ["hunter2"] } },
    });
    expect(await send(`${plain.url}?status=302&to=${secure.url}`)).toMatchObject({
      authorization: "Bearer hunter2",
      key: "hunter2",
    });
    for (const [from, to] of [
      [secure.url, plain.url],
      [plain.url, `http://localhost:${plain.port}`],
    ])
      expect(JSON.stringify(await send(`${from}?status=302&to=${to}`))).not.toContain("hunter2");
  });

  it.each(["header", "form"])(
    "get an OAuth 2.0 token from a server that wants them in the %s",
    async (style) => {
      const forms: string[] = [];
      const issuer = await listen(
        http.createServer(async (request, response) => {
          const form = await text(request);
          const isKnown =
            style === "form"
              ? form.endsWith("client_id=id&client_secret=s%26")
              : request.headers.authorization === `Basic ${btoa("id:s%26")}`;
          if (isKnown) response.end(JSON.stringify({ access_token: `t${forms.push(form)}`, expires_in: 60 }));
          else response.writeHead(401).end();
        }),
      );
      const [clock, { url }] = [new VirtualClock(), await listenEcho()];
      const oauth2 = {
        client_id: "id",
        client_secret: "s&",
        token_url: issuer.url,
        scopes: ["a", "b"],
        endpoint_params: { x: "y" },
      };
      const send = clientOf({ oauth2 }, { clock });
      await Promise.all([send(url), send(url)]);
      expect((await send(url)).authorization).toBe("Bearer t1");
      await clock.advance(50_000);
      expect((await send(`${url}?status=401`)).authorization).toBe("Bearer t2");
      expect((await send(url)).authorization).toBe("Bearer t3");
      expect(forms[0]).toContain("grant_type=client_credentials&scope=a+b&x=y");
      await expect(clientOf({ oauth2: { ...oauth2, client_id: "other" } })(url)).rejects.toThrow(
        /could not get an OAuth 2.0 token.*401/,
      );
    },
  );
});

it("redirects as Go's client does", async () => {
  const [send, { url }] = [clientOf(), await listenEcho()];
  const post = { method: "POST", body: "x" };
  expect(await send(`${url}?status=307&to=/`, post)).toMatchObject({ status: 200, ...post });
  expect(await send(`${url}?status=302&to=/`, post)).toMatchObject({ method: "GET", body: "" });
  await expect(send(`${url}?status=302`)).rejects.toThrow("stopped after 10 redirects");
  expect((await clientOf({ follow_redirects: false })(`${url}?status=302`)).status).toBe(302);
});

it("limits a body after decompression", async () => {
  const { url } = await listen(
    http.createServer((_, response) =>
      response.setHeader("content-encoding", "gzip").end(gzipSync(Buffer.alloc(10_001))),
    ),
  );
  await expect(clientOf()(url)).rejects.toThrow("larger than the limit of 10000 bytes");
});

it("reuses a connection, and repeats only a GET that finds it closed", async () => {
  const [send, { url, sockets }] = [clientOf({}, { keepsAlive: true }), await listenEcho()];
  const ended = new AbortController();
  const { port } = await send(url, { signal: ended.signal });
  ended.abort();
  expect((await send(url)).port).toBe(port);
  for (const socket of sockets) socket.destroy();
  expect((await send(url)).status).toBe(200);
  await send(url);
  for (const socket of sockets) socket.destroy();
  await expect(send(url, { method: "POST" })).rejects.toThrow(/hang up|ECONNRESET/);
});

describe("a proxy", () => {
  it("forwards plain HTTP, unless no_proxy excludes the host", async () => {
    const [proxy, { url, host }] = [await listenEcho(), await listenEcho()];
    expect(await clientOf({ proxy_url: `http://u:p@${proxy.host}` })(`${url}/a?b`)).toMatchObject({
      url: `${url}/a?b`,
      host,
      "proxy-authorization": "Basic dTpw",
    });
    expect((await clientOf({ proxy_url: proxy.url, no_proxy: "127.0.0.0/8" })(url)).url).toBe("/");
  });

  it.each([
    ["HTTP", () => http.createServer()],
    ["HTTPS", () => https.createServer({ cert, key })],
  ])("that speaks %s tunnels HTTPS, and the server is still verified", async (_, create) => {
    const server = await listen(https.createServer({ cert, key }, echo));
    const proxy = await listen(
      create().on("connect", ({ url, headers }, socket) => {
        if (url !== server.host || headers.key !== "k" || headers.authorization)
          return void socket.end("HTTP/1.1 407 No\r\n\r\n");
        socket.write("HTTP/1.1 200 OK\r\n\r\n");
        forward(socket, server.port);
      }),
    );
    const settings = {
      ...trusting,
      proxy_url: proxy.url,
      bearer_token: "t",
      proxy_connect_header: { key: ["k"] },
    };
    expect(await clientOf(settings)(server.url)).toMatchObject({
      host: server.host,
      authorization: "Bearer t",
    });
    await expect(
      clientOf({ ...settings, tls_config: { ca: authority.certificate, server_name: "other.test" } })(
        server.url,
      ),
    ).rejects.toThrow("does not match");
    await expect(clientOf({ ...settings, proxy_connect_header: {} })(server.url)).rejects.toThrow(
      "CONNECT with the status 407",
    );
    await expect.poll(() => proxy.sockets.size).toBe(0);
    const pooled = clientOf(settings, { keepsAlive: true });
    expect((await pooled(server.url)).port).toBe((await pooled(server.url)).port);
  });

  it("can be SOCKS5", async () => {
    const proxy = await listen(
      net.createServer(async (socket) => {
        await once(socket, "data");
        socket.write(Buffer.of(5, 2));
        if (String(await once(socket, "data")) !== "\x01\x01u\x01p") return void socket.end(Buffer.of(1, 1));
        socket.write(Buffer.of(1, 0));
        const [request] = await once(socket, "data");
        socket.write(Buffer.of(5, 0, 0, 1, 127, 0, 0, 1, 0, 0));
        forward(socket, request.readUInt16BE(request.length - 2));
      }),
    );
    for (const { url, host } of [await listenEcho(), await listen(https.createServer({ cert, key }, echo))]) {
      expect((await clientOf({ ...trusting, proxy_url: `socks5://u:p@${proxy.host}` })(url)).host).toBe(host);
      await expect(clientOf({ proxy_url: `socks5://u:x@${proxy.host}` })(url)).rejects.toThrow(
        "rejected the user name or password",
      );
    }
  });

  it.each(["http", "socks5"])("(%s) that hangs or closes leaves no connection", async (scheme) => {
    const ended = new AbortController();
    const proxy = await listen(
      net.createServer((socket) =>
        socket.on("data", () => (ended.signal.aborted ? socket.end() : ended.abort())),
      ),
    );
    const send = clientOf({ proxy_url: `${scheme}://${proxy.host}` });
    await expect(send(`https://${proxy.host}`, { signal: ended.signal })).rejects.toThrow("aborted");
    await expect(send(`https://${proxy.host}`)).rejects.toThrow(
      /through the proxy.*(hang up|closed the connection)/,
    );
    await expect.poll(() => proxy.sockets.size).toBe(0);
  });
});

it.each([
  [{ basic_auth: {}, oauth2: {} }, "oauth2: it cannot be combined with basic_auth"],
  [{ oauth2: { token_url: "http://127.0.0.1" } }, "oauth2.client_id: this field is required"],
  [{ http_headers: { Host: {} } }, "http_headers.Host: this header cannot be set"],
  [{ http_headers: { a: { value: "b" } } }, "http_headers.a.value: unknown field"],
  [{ no_proxy: "a" }, "no_proxy: it requires proxy_url"],
  [{ proxy_url: "http://127.0.0.1", proxy_from_environment: true }, "cannot be combined with proxy_url"],
])("the settings %j are invalid", (settings, message) => {
  expect(() => clientOf(settings)).toThrow(message);
});

it.each(["foo", "ftp://127.0.0.1"])(
  "the proxy_url %s fails each request instead of being bypassed",
  async (proxy_url) => {
    await expect(clientOf({ proxy_url })("http://127.0.0.1:9")).rejects.toThrow("proxy_url: expected a URL");
  },
);
