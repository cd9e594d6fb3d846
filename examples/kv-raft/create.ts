import { createCluster } from "@mon/raft-replica";

await createCluster(`data/${process.argv[2]}`);
