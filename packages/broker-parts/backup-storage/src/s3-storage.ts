import { hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { S3mini, UploadPart } from "s3mini";
import type { BackupStorage, StoredFile, WriteOptions } from "./backup-storage.ts";
import { partBytes, partsOf } from "./parts.ts";
import type { S3Bucket } from "./s3-bucket.ts";

/** The size of the pieces that readers get, and of the first download, because many readers need only a file's header. */
const pieceBytes = 131_072;
const rangeBytesMax = 8_388_608;
/** How long a failed upload may take to abort, in milliseconds. It is short, because a stopping broker waits for it. */
const abortMsMax = 2_000;

interface Upload {
  readonly Key: string;
  readonly UploadId: string;
}

/** Keeps files as objects below a prefix. Uploads and downloads go part by part, so that a failure repeats only one part. */
export class S3Storage implements BackupStorage {
  readonly #bucket: S3Bucket;
  readonly #prefix: string;
  readonly #signal: AbortSignal | undefined;

  /** @param prefix - empty, or ends with a slash */
  constructor(bucket: S3Bucket, prefix: string, signal?: AbortSignal) {
    this.#bucket = bucket;
    this.#prefix = prefix;
    this.#signal = signal;
  }

  pathOf(name: string): string {
    return `s3://${this.#bucket.name}/${this.#prefix}${name}`;
  }

  async list(): Promise<StoredFile[]> {
    const prefix = this.#prefix;
    const objects = await this.#request("list the objects", (s3) =>
      s3.listObjects("/", prefix, undefined, { delimiter: "/" }),
    );
    if (objects === null) throw new Error(`the bucket ${this.#bucket.name} does not exist`);
    return objects
      .filter(({ Key }) => !`${Key}`.endsWith("/"))
      .map(({ Key, Size }) => ({ name: `${Key}`.slice(prefix.length), bytes: Number(Size) }));
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    const key = this.#prefix + name;
    const size = await this.#request(`read ${key}`, (s3) =>
      // This method wraps the error of the request.
      s3.getContentLength(key).catch((error: Error) => Promise.reject(error.cause)),
    );
    for (let start = 0; start < size; ) {
      const end = Math.min(size, start + (start === 0 ? pieceBytes : rangeBytesMax));
      const range = await this.#request(`read ${key}`, async (s3) => {
        const bytes = await (await s3.getObjectRaw(key, false, start, end)).arrayBuffer();
        if (bytes.byteLength !== end - start)
          throw new Error(`expected ${end - start} bytes, got ${bytes.byteLength}`);
        return new Uint8Array(bytes);
      });
      yield* piecesOf(range);
      start = end;
    }
  }

  /** `check` sees each part after its upload, and the server compares the part with its MD5, so nothing is downloaded again. */
  async write(
    name: string,
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    { check, isSmall }: WriteOptions = {},
  ): Promise<void> {
    const Key = this.#prefix + name;
    const upload = {
      Key,
      UploadId: await this.#request(`write ${Key}`, (s3) => s3.getMultipartUploadId(Key)),
    };
    try {
      const parts: UploadPart[] = [];
      const written = this.#uploadParts(
        upload,
        partsOf(pieces, isSmall ? partBytes.small : partBytes.large),
        parts,
      );
      if (check === undefined) for await (const _ of written);
      else await check(written);
      await this.#request(`complete ${Key}`, async (s3) => {
        const result = await s3.completeMultipartUpload(Key, upload.UploadId, parts);
        // S3 sends status 200 before it knows the outcome, and reports a later failure in the body.
        if ("Error" in result || !result.etag) throw new Error("the server did not confirm the upload");
      });
    } catch (error) {
      // The server may be unreachable. `removeUnfinished` tries again.
      await this.#abort(upload, AbortSignal.timeout(abortMsMax)).catch(() => {});
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    const key = this.#prefix + name;
    await this.#request(`delete ${key}`, (s3) => s3.deleteObject(key));
  }

  /** Looks at the first 1,000 unfinished uploads below the prefix. */
  async removeUnfinished(isOwn: (name: string) => boolean): Promise<void> {
    const prefix = this.#prefix;
    const listed = await this.#request("list unfinished uploads", (s3) =>
      s3.listMultipartUploads("/", "", "GET", { prefix }),
    );
    // The client returns the parsed XML, in which a single element is not an array.
    const uploads: Upload[] = [Object(listed).ListMultipartUploadsResult?.Upload ?? []].flat();
    for (const upload of uploads)
      if (upload.Key.startsWith(prefix) && isOwn(upload.Key.slice(prefix.length)))
        await this.#abort(upload, this.#signal);
  }

  /** Uploads parts, adds their receipts to `uploaded`, and yields their bytes. */
  async *#uploadParts(
    { Key, UploadId }: Upload,
    parts: AsyncIterable<Buffer>,
    uploaded: UploadPart[],
  ): AsyncGenerator<Uint8Array> {
    for await (const part of parts) {
      const number = uploaded.length + 1;
      const headers: Record<string, string> = { "content-md5": hash("md5", part, "base64") };
      const send = (s3: S3mini) => s3.uploadPart(Key, UploadId, part, number, {}, undefined, headers);
      uploaded.push(await this.#request(`write part ${number} of ${Key}`, send));
      for await (const piece of piecesOf(part)) yield Buffer.from(piece);
    }
  }

  async #abort({ Key, UploadId }: Upload, signal: AbortSignal | undefined): Promise<void> {
    await this.#bucket.request(`abort the upload of ${Key}`, signal, (s3) =>
      s3.abortMultipartUpload(Key, UploadId),
    );
  }

  #request<Result>(action: string, send: (client: S3mini) => Promise<Result>): Promise<Result> {
    return this.#bucket.request(action, this.#signal, send);
  }
}

/** Yields one piece in each turn of the event loop, so that verifying a part does not delay a broker's reports. */
async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < bytes.length; offset += pieceBytes) {
    yield bytes.subarray(offset, offset + pieceBytes);
    await nextTurn();
  }
}
