import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { HttpClient } from "@mon/http-client/internal";
import { afterEach, expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { openBackupStorage } from "../src/location.ts";
import { partBytes, partsOf } from "../src/parts.ts";
import { S3Bucket } from "../src/s3-bucket.ts";

const s3 = { endpoint: "http://127.0.0.1:9000/", accessKeyId: "id", secretAccessKey: "secret" };

afterEach(() => void vi.restoreAllMocks());

it.each([
  [s3.endpoint, "http://127.0.0.1:9000/backups/mon/file"],
  ["http://{bucket}.localhost", "http://backups.localhost/mon/file"],
])("the endpoint %s gives the URL %s", async (endpoint, url) => {
  const response = Object.assign(Readable.from([]), { statusCode: 204, headers: {} }) as IncomingMessage;
  const request = vi.spyOn(HttpClient.prototype, "request").mockResolvedValue(response);
  const storage = openBackupStorage("s3://backups/mon", { s3: { ...s3, endpoint } });
  await storage.remove("file");
  expect(request.mock.calls).toEqual([[new URL(url), expect.anything()]]);
});

it("a redirect is not followed", async () => {
  await using server = createServer((_, response) => response.writeHead(307, { location: "/other" }).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const storage = openBackupStorage("s3://backups/mon", { s3: { ...s3, endpoint } });
  await expect(storage.remove("file")).rejects.toThrow("status 307");
});

it.each(Object.keys(s3))("%s has no default", (key) => {
  expect(() => openBackupStorage("s3://backups", { s3: { ...s3, [key]: undefined } })).toThrow(
    "needs an S3 endpoint",
  );
});

it("a request to a server that never responds ends after five attempts", async () => {
  const clock = new VirtualClock(0);
  const request = vi.spyOn(HttpClient.prototype, "request").mockImplementation(async (_, { signal }) => {
    clock.advanceSync(300_000);
    throw signal.reason;
  });
  const failure = new S3Bucket("backups", s3, clock)
    .request("delete file", undefined, (client) => client.deleteObject("file"))
    .catch(String);
  for (const delayMs of [500, 1_000, 2_000, 4_000]) {
    await expect.poll(() => clock.nextMs! - clock.now()).toBe(delayMs);
    clock.advanceSync(delayMs);
  }
  expect(await failure).toContain("no response within 300 s");
  expect(request).toHaveBeenCalledTimes(5);
});

it.each([
  [[], [""]],
  [
    ["a", "", "bcde"],
    ["ab", "cd", "e"],
  ],
  [["abcdef"], ["ab", "cd", "ef"]],
])("the pieces %j become the parts %j", async (pieces, parts) => {
  const bytes = pieces.map((piece) => Buffer.from(piece));
  const made = [];
  for await (const part of partsOf(bytes, 2)) made.push(String(part));
  expect(made).toEqual(parts);
});

it("10,000 parts hold the documented 527 GiB", () => {
  expect(Math.floor((10_000 * partBytes.large) / 2 ** 30)).toBe(527);
});
