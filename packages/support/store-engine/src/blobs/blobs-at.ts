import type { BlobAddress, WorkerBlobs } from "./blobs.ts";
import { FolderBlobs } from "./folder-blobs.ts";
import { ServedBlobs } from "./served-blobs.ts";

/** Returns a worker thread's access to the blobs of a store. */
export function blobsAt(address: BlobAddress): WorkerBlobs {
  return "folder" in address ? new FolderBlobs(address.folder) : new ServedBlobs(address);
}
