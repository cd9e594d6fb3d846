import { HostRegistry } from "@mon/hostmgr/hosts";
import fc from "fast-check";
import { expect, it } from "vitest";
import { hostRows } from "../src/host-rows.ts";

const ids = fc.uniqueArray(fc.stringMatching(/^[a-c]{1,3}$/), { maxLength: 12 });

it("pages have each host once, in order of id, stored or watched", () => {
  fc.assert(
    fc.property(
      ids,
      ids,
      fc.integer({ min: 1, max: 5 }),
      fc.constantFrom("", "a", "b"),
      (stored, watched, limit, prefix) => {
        const registry = new HostRegistry();
        for (const hostId of watched) registry.see({ source: "file", hostId, atMs: 1 });
        registry.judge(1);
        const sorted = stored.filter((id) => id.startsWith(prefix)).sort();
        const shown: string[] = [];
        for (let after = ""; ; ) {
          const entries = sorted
            .filter((id) => id > after)
            .slice(0, limit)
            .map((hostId) => ({ hostId, lastSeenMs: 1, series: 1, metadata: {} }));
          const { rows, next } = hostRows(entries, registry.hosts, { prefix, after, limit });
          expect(rows.length).toBeLessThanOrEqual(limit);
          for (const { hostId, series, state } of rows) {
            shown.push(hostId);
            expect(series).toBe(stored.includes(hostId) ? 1 : 0);
            expect(state).toBe(watched.includes(hostId) ? "registered" : undefined);
          }
          if (next === null) break;
          after = next;
        }
        expect(shown).toEqual(
          [...new Set([...stored, ...watched])].filter((id) => id.startsWith(prefix)).sort(),
        );
      },
    ),
  );
});
