/**
 * One member of a replicated key-value service built on `@mon/raft`, `@mon/raft-level` and `@mon/raft-connect`. It is a test
 * tool: `npm run chaos -- raft` kills, pauses and partitions it.
 *
 *     node --conditions=@mon/source tools/harness/raft-service/main.ts \
 *       --id a --peers a=127.0.0.1:7001,b=127.0.0.1:7002,c=127.0.0.1:7003 --listen 127.0.0.1:7101 --data /var/tmp/a
 *
 * `--peers` lists the Raft addresses of all members, and `--listen` is the address for clients (port 0 picks a free one). When
 * it serves, it prints a line such as `{"id":"a","listen":"127.0.0.1:7101"}`. Events are logged to standard error. SIGTERM
 * stops it gracefully. Exit code 1 means that its node failed with an error that a retry cannot fix.
 *
 * The protocol is in key-value.proto, and `client.ts` implements a client. Put and Get are unary calls with etcd's field
 * numbers, and Exchange streams batches of calls. Any member accepts writes, but a follower forwards them, so they are
 * cheapest on the leader (`raft.leaderId` in Status). Gets are linearizable on any member. All writes from one turn of the
 * event loop become one log entry.
 *
 *   --voters a,b,c            first members of a new cluster (default: all of --peers)
 *   --join                    wait to be added to a cluster that is there
 *   --heartbeat-ms N          default 100, also the tick
 *   --election-ms N           default 1000
 *   --proposal-timeout-ms N   default 10000
 *   --snapshot-every N        entries, default 8192
 *   --trailing N              entries kept before a snapshot, default 10240
 *   --hash-every N            entries between comparisons of state, default 1024
 *   --plant stale-get|early-ack   inject a bug
 */
import { once } from "node:events";
import { flushCompileCache } from "node:module";
import type { AddressInfo } from "node:net";
import { createGrpcServer } from "./grpc-server.ts";
import { Member } from "./member.ts";
import { parseMemberOptions } from "./member-options.ts";
import { Service } from "./service.ts";

const options = parseMemberOptions(process.argv.slice(2));
const { id, listen, plant } = options;
const log = (line: string): void => console.error(`${new Date().toISOString()} ${id} ${line}`);
const member = new Member(options, log);
await member.start((error) => {
  log(`gave up: ${error.code} ${error.message}`);
  process.exit(1);
});
const server = createGrpcServer(new Service(member, plant));
server.listen(listen.port, listen.host);
await once(server, "listening");
const { port } = server.address() as AddressInfo;
console.log(JSON.stringify({ id, listen: `${listen.host}:${port}` }));
// Writes the compile cache (NODE_COMPILE_CACHE) now, because a process that is killed cannot write it on exit.
flushCompileCache();

for (const signal of ["SIGTERM", "SIGINT"]) {
  process.once(signal, () => {
    log(`stopping: ${signal}`);
    void member.stop().finally(() => process.exit(0));
  });
}
