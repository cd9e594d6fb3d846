import { createLogger } from "@mon/runtime";
import { MemoryStore, StoreError } from "@mon/store";
import { describe, expect, it, vi } from "vitest";
import { MetadataWriter } from "../src/services/metadata-writer.ts";

const logger = createLogger("b1", "silent");

/** A store whose metadata writes complete when the test says so. */
class GatedStore {
  readonly calls: { hostId: string; metadata: Record<string, string>; end: (error?: Error) => void }[] = [];

  setMetadata(hostId: string, metadata: Record<string, string>): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => (error === undefined ? resolve() : reject(error));
      this.calls.push({ hostId, metadata, end });
    });
  }
}

describe("metadata of hosts", () => {
  it("is merged while it waits, newer over older, and written once", async () => {
    const store = new GatedStore();
    const writer = new MetadataWriter({ store, logger });
    const busy = Array.from({ length: 8 }, (_, i) => writer.take(`busy-${i}`, {}));
    const first = writer.take("web-1", { os: "linux", role: "db" });
    const second = writer.take("web-1", { role: "cache" });
    expect(store.calls).toHaveLength(8);
    for (const { end } of store.calls.slice(0, 8)) end();
    await Promise.all(busy);
    expect(store.calls.slice(8)).toMatchObject([
      { hostId: "web-1", metadata: { os: "linux", role: "cache" } },
    ]);
    store.calls[8]!.end();
    await Promise.all([first, second]);
    expect(writer.pending).toBe(0);
  });

  it("is tried again when the store could not take it, under what came since", async () => {
    const store = new GatedStore();
    const writer = new MetadataWriter({ store, logger });
    const first = writer.take("web-1", { os: "linux", role: "db" });
    const second = writer.take("web-1", { role: "cache" });
    // A host has one write at a time, so that an older one cannot overwrite a newer one.
    expect(store.calls).toHaveLength(1);
    store.calls[0]!.end(new StoreError("STORE_UNAVAILABLE", "no answer"));
    await vi.waitFor(() => expect(store.calls).toHaveLength(2), 3_000);
    expect(store.calls[1]!.metadata).toEqual({ os: "linux", role: "cache" });
    store.calls[1]!.end();
    await Promise.all([first, second]);
  });

  it("is refused when too many wait, and all of it is stored before a stop", async () => {
    const store = new MemoryStore();
    await store.open();
    const writer = new MetadataWriter({ store, logger, hostsMax: 20 });
    const taken = Array.from({ length: 30 }, (_, i) => writer.take(`h${i}`, { os: "linux" }));
    expect(taken.filter((one) => one === undefined)).toHaveLength(10);
    await writer.stop();
    expect(await store.hosts({ limit: 50 })).toHaveLength(20);
    expect(writer.take("late", {})).toBeUndefined();
  });
});
