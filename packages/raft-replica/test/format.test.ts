import { expect, it } from "vitest";
import { fsmOf } from "../src/machine-fsm.ts";
import { List } from "./support.ts";

/** Values as version 1 stores them. Never change these bytes. */
const values = Buffer.from('\x01\0\0\0\x07["a",1]\0\0\0\0\x02\x00\xff\x01\0\0\0\x05#"n7"', "latin1");
const decoded = [["a", 1], Buffer.from([0, 255]), 7n];
const entryOf = (version: number) => ({
  index: 1,
  term: 1,
  type: "command" as const,
  data: Buffer.concat([Buffer.of(version), Buffer.alloc(12), values]),
  timestampMs: 0,
});

it("reads the entries and snapshots of version 1, in chunks of any size", async () => {
  const list = new List();
  const fsm = fsmOf(list, () => {});
  await fsm.apply([entryOf(1)]);
  expect(list.items).toEqual(decoded);
  expect(Buffer.concat([...((await fsm.snapshot()).chunks() as Uint8Array[])])).toEqual(values);

  list.items = [];
  await fsm.restore(
    (async function* () {
      for (const byte of values) yield Uint8Array.of(byte);
    })(),
  );
  expect(list.items).toEqual(decoded);
});

it("refuses an entry of a newer version", () => {
  expect(() => fsmOf(new List(), () => {}).apply([entryOf(2)])).toThrow("a newer release");
});
