import { expect, it, onTestFinished } from "vitest";
import { type BlobParts, BlobServer } from "../src/blobs/blob-server.ts";
import { ServedBlobs } from "../src/blobs/served-blobs.ts";

function serve(parts: Partial<BlobParts> = {}): { server: BlobServer; blobs: ServedBlobs; calls: string[] } {
  const calls: string[] = [];
  const server = new BlobServer({
    partBytes: 4,
    read: async () => [],
    write: async (name, position, part) => void calls.push(`write ${name} at ${position}: ${part.join("")}`),
    remove: async (name) => void calls.push(`remove ${name}`),
    ...parts,
  });
  onTestFinished(() => server.close());
  return { server, blobs: new ServedBlobs(structuredClone(server.address)), calls };
}

it("cuts a blob into parts, and removes one that was not finished", async () => {
  const { blobs, calls } = serve();
  for (const name of ["a", "b"]) {
    using blob = blobs.create(name);
    blob.write(Uint8Array.of(1, 2, 3));
    blob.write(Uint8Array.of(4, 5, 6, 7, 8, 9));
    if (name === "a") blob.finish();
  }
  await blobs.sync();
  expect(calls).toEqual([
    "write a at 0: 1234",
    "write a at 4: 5678",
    "write a at 8: 9",
    "write b at 0: 1234",
    "write b at 4: 5678",
    "remove b",
  ]);
});

it("fetches the ranges of concurrent reads in one call", async () => {
  const asked: number[][] = [];
  const { blobs } = serve({
    read: async (_, ranges) => {
      asked.push(ranges.map(({ position }) => position));
      return ranges.map(({ position }) => Uint8Array.of(position));
    },
  });
  const file = await blobs.open("a");
  const bytes = new Uint8Array(3);
  await Promise.all([file.read(bytes, 0, 1, 7), file.read(bytes, 1, 1, 8)]);
  await file.read(bytes, 2, 1, 9);
  expect([...bytes]).toEqual([7, 8, 9]);
  expect(asked).toEqual([[7, 8], [9]]);
});

it("fails a read that is under way when the server closes, and each later one", async () => {
  const asked = Promise.withResolvers<void>();
  const { server, blobs } = serve({ read: () => new Promise(() => asked.resolve()) });
  const file = await blobs.open("a");
  const reading = file.read(new Uint8Array(1), 0, 1, 0);
  await asked.promise;
  server.close();
  await expect(reading).rejects.toMatchObject({ code: "STORE_NOT_OPEN" });
  await expect(file.read(new Uint8Array(1), 0, 1, 0)).rejects.toMatchObject({ code: "STORE_NOT_OPEN" });
});
