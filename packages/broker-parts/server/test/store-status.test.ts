import { MemoryStore } from "@mon/store";
import { expect, it, vi } from "vitest";
import { storeStatus } from "../src/services/admin-service.ts";

it.each([
  [{}, 1],
  [{ migration: "the hosts are being moved" }, 0],
])("the status lists hosts only if that does not wait for a migration: %o", async (state, listings) => {
  const store = new MemoryStore();
  await store.open();
  const hosts = vi.spyOn(store, "hosts");
  const stats = async () => ({ ...(await store.stats()), hosts: 7, ...state });
  const stored = {
    store,
    stats,
    location: "",
    servers: async () => [],
    copies: 1,
    warnings: [],
    retentionMs: 1,
  };
  expect(await storeStatus({ stored })).toMatchObject({ hosts: 7n });
  expect(hosts).toHaveBeenCalledTimes(listings);
});
