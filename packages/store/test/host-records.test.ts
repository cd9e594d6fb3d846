import { expect, it } from "vitest";
import { HostRecords, hostHash } from "../src/catalogue/host-records.ts";

/** Returns two ids whose hashes collide in the cache. */
function twins(): [string, string] {
  const places = new Map<number, string>();
  for (let i = 0; ; i++) {
    const hostId = `host-${i}`;
    const place = hostHash(hostId) & 8_191;
    const known = places.get(place);
    if (known !== undefined) return [known, hostId];
    places.set(place, hostId);
  }
}

it("finds hosts by id and by hash, also those that share a place", () => {
  const records = new HostRecords<{ readonly hostId: string; readonly n: number }>();
  const hostIds = twins();
  for (const [n, hostId] of hostIds.entries()) records.set({ hostId, n });
  for (const round of [0, 1, 2]) {
    for (const [n, hostId] of hostIds.entries()) {
      expect(records.get(hostId, hostHash(hostId)), `round ${round}`).toEqual({ hostId, n });
      expect(records.get(hostId)).toEqual({ hostId, n });
    }
  }
  expect(records.get("another", hostHash(hostIds[0]))).toBeUndefined();
});

it("forgets a host that was deleted, and has the record that was set last", () => {
  const records = new HostRecords<{ readonly hostId: string; readonly n: number }>();
  const hash = hostHash("h");
  records.set({ hostId: "h", n: 1 });
  expect(records.get("h", hash)?.n).toBe(1);
  records.set({ hostId: "h", n: 2 });
  expect(records.get("h", hash)?.n).toBe(2);
  records.set({ hostId: "g", n: 3 });
  records.set({ hostId: "h", n: 4 });
  expect(records.first?.hostId).toBe("g");
  records.delete("h");
  expect(records.get("h", hash)).toBeUndefined();
  expect(records.get("h")).toBeUndefined();
  expect(records.size).toBe(1);
});
