import { once } from "node:events";
import { type FileHandle, open, readdir, unlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";

/** Another agent uses the data directory. */
export class DirectoryInUseError extends Error {
  override readonly name = "DirectoryInUseError";
}

const lockName = /^lock-[0-9a-z]+\.sock$/;

/**
 * An exclusive lock on a directory, which ends with its process. Node has no file locks, the agent has no native modules, and a process
 * id means nothing in another container. Each agent therefore listens on its own Unix socket in the directory, and then checks that no
 * other socket there accepts a connection. Of two agents that start at the same moment, at most one succeeds.
 */
export class SocketLock {
  /** Why the socket could not be created, as on a read-only disk. Other agents then do not see this one. */
  failure: Error | undefined;
  readonly #directory: FileHandle;
  readonly #server = createServer((socket) => socket.destroy()).unref();

  private constructor(directory: FileHandle) {
    this.#directory = directory;
    // A connection that cannot be accepted does not affect the lock.
    this.#server.on("error", () => {});
  }

  /** @throws {DirectoryInUseError}, or the system's error if the directory cannot be read */
  static async acquire(directory: string): Promise<SocketLock> {
    const lock = new SocketLock(await open(directory));
    // The path of a socket is limited to about 100 bytes.
    const shortPath = process.platform === "linux" ? `/proc/self/fd/${lock.#directory.fd}` : directory;
    const own = `lock-${Math.random().toString(36).slice(2)}.sock`;
    await once(lock.#server.listen({ path: join(shortPath, own), writableAll: true }), "listening").catch(
      (error: Error) => {
        lock.failure = error;
      },
    );
    try {
      for (const name of await readdir(directory))
        if (name !== own && lockName.test(name) && (await isHeld(join(shortPath, name))))
          throw new DirectoryInUseError(
            `another agent uses ${directory}: stop it, or choose another --data-dir`,
          );
    } catch (error) {
      await lock.release();
      throw error;
    }
    return lock;
  }

  /** Closes the socket, which also removes its file. */
  async release(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve));
    await this.#directory.close();
  }
}

/** Whether a process listens on a socket. The socket of a dead process is removed if that is possible. */
async function isHeld(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ECONNREFUSED") await unlink(path).catch(() => {});
    // EAGAIN means that the owner is alive, but its queue of connections is full.
    return code === "EAGAIN";
  } finally {
    socket.destroy();
  }
}
