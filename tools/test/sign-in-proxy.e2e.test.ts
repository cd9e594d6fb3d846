import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { AccessRole } from "@mon/proto";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { BrokerProcess } from "../harness/broker-process.ts";
import { freePort } from "../harness/free-port.ts";
import { environmentOf } from "../harness/kubernetes/load-balancer.ts";
import { waiting } from "../harness/waiting.ts";
import { findProgram, root } from "../setup.mjs";

const nginx = findProgram("nginx");
const cleanUps: (() => unknown)[] = [];
let broker: BrokerProcess;
let proxyUrl: string;
const tokens = { admin: "", proxy: "" };
const attributes = "; Path=/; Expires=Tue, 01 Jan 2030 00:00:00 GMT; HttpOnly";
/** The cookies that the sign-in server sets, by user. */
const refreshedCookies: Record<string, string[]> = {
  small: [`_oauth2_proxy=new|1|a=${attributes}`],
  large: [0, 1, 2].map((part) => `_oauth2_proxy_${part}=${`${part}`.repeat(3_900)}${attributes}`),
};

/** Headers are a flat list of names and values, so that a name can repeat. */
async function post(url: string, body: object, headers: string[]) {
  const { host } = new URL(url);
  const sent = request(url, {
    method: "POST",
    agent: false,
    headers: ["host", host, "content-type", "application/json", ...headers],
  });
  const [response] = await once(sent.end(JSON.stringify(body)), "response");
  const text = Buffer.concat(await response.toArray()).toString();
  return { status: response.statusCode, text, json: text.startsWith("{") ? JSON.parse(text) : undefined };
}
const bearer = (token: string) => ["authorization", `Bearer ${token}`];
const direct = (method: string, body: object, headers: string[]) =>
  post(`${broker.httpUrl}/mon.v1.${method}`, body, headers);
const asAnn = (method: string, body: object, ...headers: string[]) =>
  post(`${proxyUrl}/mon.v1.${method}`, body, ["cookie", "user=ann@example.org", ...headers]);

beforeAll(async () => {
  broker = await BrokerProcess.start({ args: ["--bootstrap", "--peer-port", "0"] });
  cleanUps.push(() => broker[Symbol.asyncDispose]());
  tokens.admin = (await broker.admin.createToken({ role: AccessRole.ADMIN, note: "bob" })).token;
  // A new cluster needs a moment to agree on its command version.
  await vi.waitFor(async () => {
    const { json } = await direct(
      "AdminService/CreateToken",
      { role: "ACCESS_ROLE_ADMIN", userHeader: "X-Forwarded-User" },
      bearer(tokens.admin),
    );
    tokens.proxy = json.token;
    expect(tokens.proxy).toBeDefined();
  }, waiting);
  if (nginx === undefined) return;

  // This server answers as oauth2-proxy does, for the user in the cookie.
  const signIn = createServer(({ url, headers }, response) => {
    const user = headers.cookie?.slice("user=".length);
    const state = encodeURIComponent(`${headers["x-auth-request-redirect"]}`);
    if (url === "/oauth2/start") response.writeHead(302, { location: `/provider?state=${state}` });
    else if (user === undefined) response.writeHead(401);
    else
      response.writeHead(202, { "x-auth-request-email": user, "set-cookie": refreshedCookies[user] ?? [] });
    response.end();
  }).listen(0, "127.0.0.1");
  await once(signIn, "listening");
  cleanUps.push(() => signIn.close());
  proxyUrl = `http://127.0.0.1:${await freePort()}`;
  const server = (await readFile(path.join(root, "deploy/nginx/sign-in.conf"), "utf8"))
    .replace("443 ssl", new URL(proxyUrl).host)
    .replace(/^.*ssl_.*\n/gm, "")
    .replaceAll("4180", `${(signIn.address() as AddressInfo).port}`)
    .replace("https://mon-1.example.org:7480", broker.httpUrl)
    .replace("PROXY_TOKEN", tokens.proxy);
  const folder = broker.directory;
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  const file = path.join(folder, "nginx.conf");
  await writeFile(
    file,
    `pid ${folder}/pid; error_log stderr; events {} http { access_log off; ${temporary.join(" ")}\n${server}}`,
  );
  const env = environmentOf(nginx);
  await promisify(execFile)(nginx, ["-t", "-c", file], { env });
  // Workers would run as another user, who cannot write large requests to the folder.
  const child = spawn(nginx, ["-g", "daemon off; master_process off;", "-c", file], { env, stdio: "ignore" });
  const exited = once(child, "exit");
  cleanUps.push(() => child.kill() && exited);
  await vi.waitFor(() => asAnn("AccessService/GetCaller", {}), waiting);
}, 300_000);

afterAll(async () => {
  for (const cleanUp of cleanUps.reverse()) await cleanUp();
});

const silence = {
  matchers: [{ label: "alertname", type: "=", value: "Late" }],
  endsAtMs: Date.now() + 3_600_000,
};

test.runIf(nginx)(
  "behind nginx, the user who signed in is the author of changes, whatever header the browser sends",
  async () => {
    const ann = expect.stringMatching(/^ann@example.org \(via token:[0-9a-f]{16}\)$/);
    const changed = { changedBy: ann, changedAtMs: expect.any(String) };
    const created = await asAnn(
      "AlertService/CreateSilence",
      { silence },
      "x-forwarded-user",
      "eve",
      "sec-fetch-site",
      "same-origin",
    );
    expect(created.json.silence).toMatchObject({ createdBy: "ann@example.org", ...changed });
    await asAnn("AlertService/ApplyRules", {
      name: "shop",
      text: "groups: [{name: g, rules: [{record: r, expr: vector(1)}]}]",
    });
    await vi.waitFor(async () => {
      const { groups } = (await asAnn("AlertService/ListRuleGroups", {})).json;
      expect(groups).toContainEqual(expect.objectContaining({ file: "shop", ...changed }));
    }, waiting);
    expect((await asAnn("BoardService/CreateBoard", { name: "b" })).json.board).toMatchObject({
      changedBy: ann,
    });
    await asAnn("AdminService/ChangeConfig", { set: { "limits.labelsMax": "40" } });
    expect((await asAnn("AdminService/GetConfig", {})).json.keys).toContainEqual(
      expect.objectContaining({ key: "limits.labelsMax", changedBy: "ann@example.org" }),
    );
    expect(broker.stdout).toContain('"user":"ann@example.org"');
    expect((await post(`${proxyUrl}/mon.v1.AccessService/GetCaller`, {}, [])).status).toBe(302);
  },
);

test.runIf(nginx)("behind nginx, a dashboard of 1.5 MB is converted", async () => {
  const panels = [{ type: "timeseries", title: "Load", targets: [{ expr: "load" }] }];
  const json = JSON.stringify({ title: "Hosts", schemaVersion: 39, panels, padding: "x".repeat(1_500_000) });
  expect((await asAnn("BoardService/ConvertGrafanaDashboard", { json })).status).toBe(200);
});

test.runIf(nginx)("behind nginx, a sign-in returns to the whole address", async () => {
  const address = "/api/v1/query?query=a%2Bb+c&time=1&rd=/other";
  const { headers } = await fetch(proxyUrl + address, { redirect: "manual" });
  expect(new URL(headers.get("location")!, proxyUrl).searchParams.get("state")).toBe(address);
});

test.runIf(nginx).each(["small", "large", "unchanged"])(
  "behind nginx, the browser gets the cookies of a session that is %s",
  async (user) => {
    for (const page of ["/healthz", "/api/v1/query"]) {
      const { headers } = await fetch(proxyUrl + page, { headers: { cookie: `user=${user}` } });
      expect(headers.getSetCookie()).toEqual(refreshedCookies[user] ?? []);
    }
  },
);

test.runIf(nginx)("behind nginx, another site can change nothing", async () => {
  for (const header of [
    ["origin", "https://other.example"],
    ["sec-fetch-site", "same-site"],
  ])
    expect((await asAnn("AlertService/CreateSilence", { silence }, ...header)).status).toBe(403);
});

test("the token of a proxy needs exactly one user, and yields no other credential", async () => {
  const as = (...users: string[]) => [
    ...bearer(tokens.proxy),
    ...users.flatMap((user) => ["X-Forwarded-User", user]),
  ];
  for (const users of [[], [""], ["ann", "eve"], ["ann, eve"]])
    expect(await direct("AlertService/ListSilences", {}, as(...users))).toMatchObject({
      status: 401,
      text: expect.stringContaining("x-forwarded-user"),
    });
  expect((await direct("AlertService/ListSilences", {}, as("ann"))).status).toBe(200);
  expect((await direct("AdminService/CreateToken", { role: "ACCESS_ROLE_READER" }, as("ann"))).status).toBe(
    403,
  );
  expect((await direct("AdminService/CreateJoinToken", { nodeId: "x" }, as("ann"))).status).toBe(403);
  expect((await post(`${broker.httpUrl}/session`, {}, as("ann"))).status).toBe(403);
});

test("another token ignores the header, and an explicit author does not replace the verified one", async () => {
  const headers = [...bearer(tokens.admin), "x-forwarded-user", "eve"];
  const bob = expect.stringMatching(/^bob \(token:/);
  const { json } = await direct(
    "AlertService/CreateSilence",
    { silence: { ...silence, createdBy: "carol", changedBy: "eve" } },
    headers,
  );
  expect(json.silence).toMatchObject({ createdBy: "carol", changedBy: bob });
  const ended = await direct("AlertService/EndSilence", { id: json.silence.id }, [
    ...bearer(tokens.proxy),
    "x-forwarded-user",
    "dan",
  ]);
  expect(ended.json.silence).toMatchObject({ createdBy: "carol", changedBy: expect.stringMatching(/^dan /) });
});
