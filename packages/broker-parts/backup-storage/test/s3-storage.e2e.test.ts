import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { systemClock } from "@mon/base/node";
import { beforeAll, describe, expect, it } from "vitest";
import { hasSeaweedfs, type S3Server, startSeaweedfs } from "../../../../tools/harness/seaweedfs.ts";
import type { BackupStorage } from "../src/backup-storage.ts";
import { openBackupStorage } from "../src/location.ts";
import { S3Bucket } from "../src/s3-bucket.ts";
import { S3Storage } from "../src/s3-storage.ts";

const timeout = 120_000;
/** Three parts. */
const large = randomBytes(17 * 2 ** 20);
const small = Buffer.from("small");
let server: S3Server;

type Fault = "cut request" | "cut response" | "flip a bit" | "late error" | undefined;

const open = (location: string): BackupStorage => openBackupStorage(location, { s3: server.options });
const digestOf = async (pieces: AsyncIterable<Uint8Array>) => hash("sha256", await buffer(pieces));

/** Opens a storage behind a proxy that injects faults. Its retries do not wait. */
async function openFaulty(prefix: string, faultOf: (incoming: IncomingMessage) => Fault) {
  const proxy = createServer(async (incoming, response) => {
    const fault = faultOf(incoming);
    const { method, headers, url } = incoming;
    const body = await buffer(incoming);
    if (fault === "late error") return void response.end("<Error><Code>InternalError</Code></Error>");
    if (fault === "flip a bit") body[0]! ^= 1;
    const outgoing = request(server.options.endpoint + url, { method, headers }, async (answer) => {
      const bytes = await buffer(answer);
      response.writeHead(answer.statusCode!, answer.headers);
      if (fault === "cut response")
        response.write(bytes.subarray(0, bytes.length / 2), () => response.destroy());
      else response.end(bytes);
    }).on("error", () => response.destroy());
    if (fault !== "cut request") outgoing.end(body);
    else if (body.length === 0) outgoing.destroy();
    else outgoing.write(body.subarray(0, body.length / 2), () => outgoing.destroy());
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const bucket = new S3Bucket(
    "backups",
    { ...server.options, endpoint },
    { setTimeout: (run, delayMs) => systemClock.setTimeout(run, delayMs < 10_000 ? 0 : delayMs) },
  );
  return Object.assign(new S3Storage(bucket, prefix), {
    [Symbol.dispose]: () => proxy.close().closeAllConnections(),
  });
}

async function unfinishedIn(storage: BackupStorage): Promise<string[]> {
  const names: string[] = [];
  await storage.removeUnfinished((name) => {
    names.push(name);
    return false;
  });
  return names.sort();
}

describe.runIf(hasSeaweedfs)("S3 storage", { timeout }, () => {
  beforeAll(async () => {
    server = await startSeaweedfs();
    return () => server[Symbol.asyncDispose]();
  }, timeout);

  it.each(["s3://backups", "s3://backups/a/b/", "s3://backups/备份 1+1&x"])(
    "writes, lists, reads and deletes in %s",
    async (location) => {
      const storage = open(location);
      await open(`${location}/below`).write("other", [small]);
      await storage.write("file", [small]);
      expect(await storage.list()).toEqual([{ name: "file", bytes: 5 }]);
      expect(await buffer(storage.read("file"))).toEqual(small);
      await storage.remove("file");
      expect(await storage.list()).toEqual([]);
      await expect(buffer(storage.read("file"))).rejects.toThrow("status 404");
    },
  );

  it("repeats only the part or the range that was cut off or damaged", async () => {
    const parts: string[] = [];
    const uploads: Fault[] = [undefined, "cut request", "flip a bit"];
    const downloads: Fault[] = [undefined, "cut response"];
    using storage = await openFaulty("retry/", ({ method, url }) => {
      if (method !== "PUT") return method === "GET" ? downloads.shift() : undefined;
      parts.push(/partNumber=(\d+)/.exec(url!)![1]!);
      return uploads.shift();
    });
    const expected = hash("sha256", large);
    await storage.write("file", [large], {
      isSmall: true,
      check: async (written) => expect(await digestOf(written)).toBe(expected),
    });
    expect(parts).toEqual(["1", "2", "2", "2", "3"]);
    expect(await digestOf(storage.read("file"))).toBe(expected);
    expect(downloads).toEqual([]);
  });

  it("has no file after an upload that stays cut off, and later removes only its own parts", async () => {
    using faulty = await openFaulty("cut/", ({ method, url }) =>
      method === "DELETE" || url!.includes("partNumber=2") ? "cut request" : undefined,
    );
    for (const name of ["own", "other"])
      await expect(faulty.write(name, [large], { isSmall: true })).rejects.toThrow(
        `cannot write part 2 of cut/${name}`,
      );
    const storage = open("s3://backups/cut");
    expect(await storage.list()).toEqual([]);
    expect(await unfinishedIn(storage)).toEqual(["other", "own"]);
    await storage.removeUnfinished((name) => name === "own");
    expect(await unfinishedIn(storage)).toEqual(["other"]);
  });

  it("keeps the previous file when a write is stopped, fails its check, or fails after status 200", async () => {
    const storage = open("s3://backups/kept");
    await storage.write("file", [small]);
    const stop = new AbortController();
    const stopping = openBackupStorage("s3://backups/kept", { s3: server.options, signal: stop.signal });
    const pieces = function* () {
      yield large;
      stop.abort(new Error("stopped"));
    };
    await expect(stopping.write("file", pieces())).rejects.toThrow("stopped");
    const check = (written: AsyncIterable<Uint8Array>) =>
      buffer(written).then(() => Promise.reject(new Error("invalid")));
    await expect(storage.write("file", [small, small], { check })).rejects.toThrow("invalid");
    using faulty = await openFaulty("kept/", ({ method, url }) =>
      method === "POST" && url!.includes("uploadId") ? "late error" : undefined,
    );
    await expect(faulty.write("file", [small, small])).rejects.toThrow("did not confirm");
    expect(await buffer(storage.read("file"))).toEqual(small);
    expect(await unfinishedIn(storage)).toEqual([]);
  });

  it("names a wrong key and a missing bucket", async () => {
    const wrong = openBackupStorage("s3://backups", { s3: { ...server.options, secretAccessKey: "wrong" } });
    await expect(wrong.list()).rejects.toThrow("status 403, SignatureDoesNotMatch");
    await expect(open("s3://missing").list()).rejects.toThrow("the bucket missing does not exist");
  });
});
