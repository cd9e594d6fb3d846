import { expect, test } from "vitest";
import { selectByHost } from "../src/read/select-by-host.ts";
import { Kind } from "../src/sample/sample.ts";

const series = Array.from({ length: 100 }, (_, at) => ({
  name: "load",
  kind: Kind.gauge,
  labels: [{ name: "core", value: String(at) }],
}));

/** Reads one host with an account of `bytesMax`, and returns what the account held during and after the read. */
async function heldBytes(bytesMax: number) {
  let held = 0;
  let during = 0;
  const memory = {
    hold(bytes: number) {
      if (held + bytes > bytesMax) throw new Error("too much memory");
      held += bytes;
    },
    release(bytes: number) {
      held -= bytes;
    },
  };
  const store = {
    async *series() {
      yield { hostId: "web-1", series };
    },
    async *read() {
      during = held;
      yield* [];
    },
  };
  for await (const result of selectByHost(store, { range: { startMs: 0, endMs: 1 }, memory }))
    expect(result.hostId).toBe("web-1");
  return { during, after: held };
}

test("the series of a host are charged to the query while the host is read", async () => {
  const { during, after } = await heldBytes(Number.POSITIVE_INFINITY);
  expect(during).toBeGreaterThan(series.length * 100);
  expect(after).toBe(0);
});

test("a host whose series exceed the memory of the query is refused", async () => {
  await expect(heldBytes(1_000)).rejects.toThrow("too much memory");
});
