import { once } from "node:events";
import { connect, createServer, type OutgoingHttpHeaders } from "node:http2";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { filterHeaders } from "../src/filtered-socket.ts";
import { HeaderFilter } from "../src/header-filter.ts";
import { metadataRefusal, withHeaderLimits } from "../src/metadata-limit.ts";

const seed = Number(process.env.SEED ?? 1);
const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

function frame(type: number, flags: number, payload: Uint8Array, streamId = 1): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, streamId]);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, payload]);
}

function filtered(...frames: Buffer[]): Buffer {
  return new HeaderFilter().push(Buffer.concat([preface, ...frames])).subarray(preface.length);
}

it("serves later calls with the metadata that they sent, whatever was too large before them", async () => {
  const server = createServer(withHeaderLimits({}), (request, response) => {
    const own = Object.entries(request.headers).filter(([name]) => name.startsWith("x-"));
    response.end(metadataRefusal(request) ? "refused" : JSON.stringify(own));
  });
  filterHeaders(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = connect(url, { maxSendHeaderBlockLength: 2 ** 24 });
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  const call = (headers: OutgoingHttpHeaders): Promise<string> => text(session.request(headers));
  // Few names and values, so that calls refer to what earlier ones have added to the table. Only `a` is sent in Huffman's code.
  const fieldsOf = (sizes: number[], maxLength: number) =>
    fc.array(fc.tuple(fc.nat(40), fc.constantFrom("a", "~"), fc.constantFrom(...sizes)), {
      maxLength,
      size: "max",
    });
  const headersOf = (fields: [number, string, number][]) =>
    Object.fromEntries(fields.map(([name, letter, size]) => [`x-${name}`, letter.repeat(size)]));
  await fc.assert(
    fc.asyncProperty(
      fieldsOf([1, 300, 2_000, 2_000, 2_000, 10_000], 60),
      fc.constantFrom(30_000, 70_000, 150_000),
      async (fields, size) => {
        const entries = Object.entries(headersOf(fields));
        const large = entries.toSpliced(size % (entries.length + 1), 0, ["x-large", "a".repeat(size)]);
        expect(await call(Object.fromEntries(large))).toBe("refused");
        const again = entries.filter(([, value]) => value.length <= 2_000).slice(-5);
        for (const one of again.reverse())
          expect(await call(Object.fromEntries([one]))).toBe(JSON.stringify([one]));
      },
    ),
    { seed, numRuns: 40 },
  );
});

it("passes on the same bytes however they are cut", () => {
  const value = Buffer.concat([
    Buffer.from([0x40, 1, 0x78, 0x7f, 0xa1, 0x9b, 0x01]),
    Buffer.alloc(20_000, 97),
  ]);
  const frames = [
    frame(0, 0, Buffer.alloc(100, 1)),
    frame(1, 0, value.subarray(0, 16_000)),
    frame(9, 4, value.subarray(16_000)),
    frame(1, 4, Buffer.from([0x82]), 3),
  ];
  const mark = Buffer.from("\0\x12mon-metadata-bytes\x0520007");
  const shortened = frame(1, 4, Buffer.concat([Buffer.from([0x40, 1, 0x78, 1, 0x78]), mark]));
  const expected = Buffer.concat([preface, frames[0]!, shortened, frames[3]!]);
  const sent = Buffer.concat([preface, ...frames]);
  const cut = fc.oneof(
    fc.nat(160),
    fc.nat(sent.length),
    fc.integer({ min: sent.length - 15, max: sent.length }),
  );
  fc.assert(
    fc.property(fc.array(cut), (cuts) => {
      const filter = new HeaderFilter();
      const ends = [...cuts.sort((a, b) => a - b), sent.length];
      return Buffer.concat(ends.map((end, i) => filter.push(sent.subarray(ends[i - 1] ?? 0, end)))).equals(
        expected,
      );
    }),
    { seed },
  );
});

it("joins a small block of several frames, without its padding and priority", () => {
  const first = frame(1, 0x29, Buffer.from([2, 0, 0, 0, 0, 16, 0x82, 0, 0]));
  expect(filtered(first, frame(9, 4, Buffer.from([0x84])))).toEqual(frame(1, 5, Buffer.from([0x82, 0x84])));
});

const full = (byte: number): Buffer => frame(9, 0, Buffer.alloc(16_384, byte));

it.each([
  ["another frame interrupts", [frame(0, 0, Buffer.alloc(1))]],
  ["another frame interrupts", [frame(9, 4, Buffer.alloc(1), 3)]],
  ["is too long", [frame(9, 4, Buffer.alloc(16_385))]],
  ["an integer of the header block is too long", [full(0xff), full(0xff)]],
  ["too many fields", Array(9).fill(full(0x82))],
  ["ends within a field", [full(0x7f), frame(9, 4, Buffer.alloc(1, 0x7f))]],
  ["does not end", [Buffer.alloc(9 * 1_024, frame(9, 0, Buffer.alloc(0)))]],
])("gives up with a block: %s", (reason, frames) => {
  expect(() => filtered(frame(1, 0, Buffer.alloc(0)), ...frames)).toThrow(reason);
});
