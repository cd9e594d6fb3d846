import { MessageBuffers } from "@mon/rpc";

/**
 * Buffer pool for request bodies and the reports built from them. Without a pool, every 64 MB of allocations would trigger a
 * full garbage collection.
 */
export const buffers: MessageBuffers = new MessageBuffers();
