import { readFile } from "node:fs/promises";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { connectNodeAdapter } from "@connectrpc/connect-node";
import { afterAll, beforeAll, expect, it } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../tools/harness/readme-snippets.ts";
import { AdminService, MetadataService, MonitorService, PromqlService, QueryService } from "../src/index.ts";

const root = path.join(import.meta.dirname, "..");
const snippets = await readmeSnippets(root);

/** A server that acknowledges every report. */
const server = createServer(
  connectNodeAdapter({
    routes(router) {
      router.service(MonitorService, {
        push: ({ reports }) => ({ outcome: { reportsStored: reports.length } }),
      });
    },
  }),
);

beforeAll(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)));
afterAll(() => new Promise<void>((resolve) => server.close(() => resolve())));

it("the README's snippets type-check", async () => {
  expect(await snippetTypeErrors(root, snippets)).toBe("");
});

it.each(snippets)(
  "the README's snippet at line $line prints what its comments say",
  async ({ code, prints }) => {
    // The server listens on a TCP port, so its address is an object.
    const { port } = server.address() as AddressInfo;
    expect(await runSnippet(root, code.replace("127.0.0.1:7400", `127.0.0.1:${port}`))).toEqual(prints);
  },
);

it("the README's table lists every method of the services", async () => {
  const readme = await readFile(path.join(root, "README.md"), "utf8");
  const listed = [...readme.matchAll(/^\| `(\w+Service)` +\| (.*?) *\|$/gm)].map(([, service, methods]) => [
    service,
    methods!.match(/\w+/g),
  ]);
  const services = [MonitorService, QueryService, AdminService, PromqlService, MetadataService];
  expect(listed).toEqual(services.map(({ name, methods }) => [name, methods.map((method) => method.name)]));
});
