/**
 * Runs before each npm script, and says in one line what is needed where the script cannot work: on Windows, whose shell
 * has no `exec`, and on a Node that cannot parse it. Ubuntu 22.04 comes with Node 12, so this is written for that.
 *
 * The scripts use `exec` so that a signal to npm reaches them, and not only the shell in between.
 */
const oldest = 20;

if (process.platform === "win32") {
  console.error(
    "run this in WSL (https://learn.microsoft.com/windows/wsl): mon's scripts need Linux or macOS",
  );
  process.exit(1);
}
if (Number.parseInt(process.versions.node, 10) < oldest) {
  console.error(`install Node ${oldest} or newer (https://nodejs.org): this is ${process.versions.node}`);
  process.exit(1);
}
