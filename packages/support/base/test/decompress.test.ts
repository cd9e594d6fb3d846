import { randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { constants, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { expect, it } from "vitest";
import { type Compression, decompress } from "../src/node/decompress.ts";
import { isZstd } from "../src/node/zstd-frames.ts";

function read(compression: Compression, bytes: Buffer, size = bytes.length): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size));
  return buffer(decompress(compression, chunks));
}

const skippable = Buffer.from("5e2a4d1803000000010203", "hex");
const checked = { params: { [constants.ZSTD_c_checksumFlag]: 1, [constants.ZSTD_c_contentSizeFlag]: 0 } };
const small = [skippable, zstdCompressSync("one "), zstdCompressSync(""), zstdCompressSync("two", checked)];

it.each([1, 2, 7, 1_000])("reads all zstd frames from chunks of %i bytes", async (size) => {
  expect(isZstd(skippable)).toBe(true);
  expect(String(await read("zstd", Buffer.concat([...small, skippable]), size))).toBe("one two");
});

it("reads frames with raw, repeated and compressed blocks", async () => {
  const parts = [randomBytes(300_000), Buffer.alloc(400_000, 7), Buffer.from("load 1\n".repeat(50_000))];
  const frames = Buffer.concat(parts.map((part) => zstdCompressSync(part, checked)));
  expect((await read("zstd", frames, 65_536)).equals(Buffer.concat(parts))).toBe(true);
});

it("fails for zstd that ends inside any frame", async () => {
  for (const frame of small)
    for (let length = 1; length < frame.length; length++)
      await expect(read("zstd", Buffer.concat([small[1]!, frame.subarray(0, length)]))).rejects.toThrow(
        "unexpected end of file",
      );
});

it.each([
  ["zstd", zstdCompressSync("one"), Buffer.from("more data")],
  ["deflate", deflateSync("one"), deflateSync("two")],
  ["gzip", gzipSync("one"), Buffer.concat([Buffer.of(0), gzipSync("two")])],
] as const)("fails for data after the end of %s", async (compression, first, more) => {
  for (const size of [first.length, 1_000])
    await expect(read(compression, Buffer.concat([first, more]), size)).rejects.toThrow("other data");
});

it("reads all members of gzip, and ignores padding", async () => {
  const bytes = Buffer.concat([gzipSync("one "), gzipSync("two"), Buffer.alloc(9)]);
  expect(String(await read("gzip", bytes))).toBe("one two");
});
