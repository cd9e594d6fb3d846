/** Takes the lock of a directory, says so, and keeps it until it is killed. */
import { DirectoryLock } from "../src/directory-lock.ts";

await DirectoryLock.acquire(process.argv[2]!);
// Keep the IPC channel referenced, or the process would exit.
process.channel!.ref();
process.send!("locked");
