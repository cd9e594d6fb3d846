import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { StoreSource } from "@mon/query";
import type { Route } from "@mon/rpc";
import { MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { type HostRoutesDeps, hostRoutes } from "../src/rest/host-routes.ts";

it("/api/v1/hosts answers 503 with retry-after while the store cannot be read (D2)", async () => {
  const store = new MemoryStore();
  const watch = {
    hosts: [],
    find: async () => undefined,
    ownerOf: () => "",
    activityOf: async () => new Map(),
  };
  const routes = hostRoutes({
    version: "1.2.3",
    source: new StoreSource(store),
    liveness: { lastHeartbeatMs: () => 0 },
    watch,
    // Only changes use it.
    registrar: undefined as unknown as HostRoutesDeps["registrar"],
    bodyBytesMax: 1_024,
  });
  const route = routes["GET /api/v1/hosts"]!;
  const server = createServer(
    (request, response) => void route(request, response, {} as Parameters<Route>[2]),
  );
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v1/hosts`;
  const unavailable = await fetch(url);
  expect([unavailable.status, unavailable.headers.get("retry-after")]).toEqual([503, "1"]);
  expect(await unavailable.json()).toEqual({ error: expect.stringContaining("the store is not open") });
  await store.open();
  const available = await fetch(url);
  expect([available.status, await available.json()]).toEqual([200, { hosts: [], next: null }]);
  await store.close();
  server.close();
  server.closeAllConnections();
});
