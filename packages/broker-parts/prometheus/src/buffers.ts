import { MessageBuffers } from "@mon/rpc";

/** For bodies, and the reports that are made of them. Left to the collector, every 64 MB would begin a collection of the whole heap. */
export const buffers: MessageBuffers = new MessageBuffers();
