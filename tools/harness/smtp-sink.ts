import { chmod, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { startNeighbour } from "./neighbour.ts";
import { programFolder } from "./programs.ts";
import { TempDirectory } from "./temp-directory.ts";

export interface SmtpSink extends AsyncDisposable {
  readonly port: number;
  /** Headers and text of all messages so far, in no order. */
  messages(): Promise<string[]>;
}

/** Starts Postfix's `smtp-sink`, a mail server that writes each message to a file. */
export async function startSmtpSink(): Promise<SmtpSink> {
  const folder = programFolder("smtp-sink");
  const program = join(folder, "sbin/smtp-sink");
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await TempDirectory.create());
  // It refuses to run as root.
  const user = process.getuid?.() === 0 ? ["-u", "nobody"] : [];
  await chmod(path, 0o733);
  const { port } = stack.use(
    await startNeighbour((free) => [program, ...user, "-d", `${path}/message.`, `127.0.0.1:${free}`, "100"], {
      env: { LD_LIBRARY_PATH: join(folder, "lib/postfix") },
    }),
  );
  const kept = stack.move();
  return {
    port,
    messages: async () =>
      await Promise.all((await readdir(path)).map((name) => readFile(join(path, name), "utf8"))),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
