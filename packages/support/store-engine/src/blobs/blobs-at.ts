import type { BlobAddress, WorkerBlobs } from "./blobs.ts";
import { FolderBlobs } from "./folder-blobs.ts";

/** Returns a worker thread's access to the blobs of a store. */
export function blobsAt(address: BlobAddress): WorkerBlobs {
  return new FolderBlobs(address.folder);
}
