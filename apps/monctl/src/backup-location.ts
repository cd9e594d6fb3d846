import { basename, dirname } from "node:path";
import { type BackupStorage, isS3Url, openBackupStorage } from "@mon/backup-storage";
import { alreadyExists, assertAbsent, readPieces, sizeOf, writeWhole } from "./backup-file.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";

type Environment = Pick<Context, "env" | "stop">;

/** A backup file on disk or in S3. The methods behave like the functions of `backup-file.ts`. */
interface BackupFile {
  assertAbsent(): Promise<void>;
  size(): Promise<number>;
  read(): AsyncIterable<Uint8Array>;
  write<T>(
    pieces: AsyncIterable<Uint8Array>,
    consume: (written: AsyncIterable<Uint8Array>) => Promise<T>,
  ): Promise<T>;
}

/** The sentence about S3 in the help of commands. */
export const s3Help =
  "An s3://<bucket>/… URL needs the variables AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and may need AWS_REGION.";

/** Opens a directory or `s3://bucket/prefix`. @throws {MonctlError} MONCTL_USAGE for an invalid URL or missing variables */
export function storageAt({ env, stop }: Environment, location: string): BackupStorage {
  const s3 = {
    endpoint: env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL,
    region: env.AWS_REGION || env.AWS_DEFAULT_REGION,
    accessKeyId: env.AWS_ACCESS_KEY_ID,
    secretAccessKey: env.AWS_SECRET_ACCESS_KEY,
  };
  try {
    return openBackupStorage(location, { s3, signal: stop });
  } catch (cause) {
    const hint =
      "S3 is configured by AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    throw new MonctlError("MONCTL_USAGE", MonctlError.from(cause).message, { hint, cause });
  }
}

/** Returns the file at a path or an S3 URL. */
export function fileAt(context: Environment, file: string): BackupFile {
  if (isS3Url(file)) return objectAt(context, file);
  return {
    assertAbsent: () => assertAbsent(file),
    size: () => sizeOf(file),
    read: () => readPieces(file),
    write: (pieces, consume) => writeWhole(file, pieces, consume),
  };
}

function objectAt(context: Environment, url: string): BackupFile {
  if (!/^s3:\/\/[^/]+\/.*[^/]$/.test(url))
    throw new MonctlError("MONCTL_USAGE", `expected s3://<bucket>/<file>, got ${url}`);
  const storage = storageAt(context, dirname(url));
  const name = basename(url);
  const find = async () => (await storage.list()).find((file) => file.name === name);
  return {
    async assertAbsent() {
      if ((await find()) !== undefined) throw alreadyExists(url);
    },
    async size() {
      const found = await find();
      if (found === undefined) throw new MonctlError("MONCTL_NOT_FOUND", `${url} does not exist`);
      return found.bytes;
    },
    read: () => storage.read(name),
    async write(pieces, consume) {
      let result: Awaited<ReturnType<typeof consume>>;
      await storage.write(name, pieces, {
        async check(written) {
          result = await consume(written);
        },
      });
      return result!;
    },
  };
}
