/** Takes the lock of a directory, says so, and keeps it until it is killed. */
import { DirectoryLock } from "../src/index.ts";

await DirectoryLock.acquire(process.argv[2]!);
// A process with nothing else to wait for ends.
process.channel!.ref();
process.send!("locked");
