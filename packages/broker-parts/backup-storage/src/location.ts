import { systemClock } from "@mon/base/node";
import type { BackupStorage } from "./backup-storage.ts";
import { DirectoryStorage } from "./directory-storage.ts";
import { S3Bucket, type S3Options } from "./s3-bucket.ts";
import { S3Storage } from "./s3-storage.ts";

interface OpenOptions {
  /** How to reach the bucket of an S3 URL. The endpoint and both keys are required for such a location. */
  readonly s3?: { readonly [Key in keyof S3Options]: S3Options[Key] | undefined } | undefined;
  /** Aborts all running and later reads and writes. */
  readonly signal?: AbortSignal;
}

export function isS3Url(location: string): boolean {
  return location.startsWith("s3://");
}

/**
 * Returns the storage at a directory's path, or at `s3://bucket/prefix`. It does no I/O.
 *
 * @throws {RangeError} for an S3 URL without a bucket, a valid endpoint or keys
 */
export function openBackupStorage(location: string, { s3, signal }: OpenOptions = {}): BackupStorage {
  if (!isS3Url(location)) return new DirectoryStorage(location, signal);
  const [name = "", ...folders] = location.slice("s3://".length).split("/");
  if (!/^\w[\w.-]*$/.test(name)) throw new RangeError(`expected s3://<bucket>/<prefix>, got ${location}`);
  const { endpoint, region, accessKeyId, secretAccessKey } = s3 ?? {};
  if (!endpoint || !accessKeyId || !secretAccessKey)
    throw new RangeError(`${location} needs an S3 endpoint, an access key id and a secret access key`);
  const bucket = new S3Bucket(name, { endpoint, region, accessKeyId, secretAccessKey }, systemClock);
  const prefix = folders.map((folder) => folder && `${folder}/`).join("");
  return new S3Storage(bucket, prefix, signal);
}
