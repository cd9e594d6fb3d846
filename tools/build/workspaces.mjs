import fs from "node:fs";
import path from "node:path";

/**
 * Lists the workspaces that the root manifest of a checkout declares. This is plain JavaScript, because `npm test` needs it
 * before anything is installed.
 *
 * @param {string} root - the folder of the checkout, which may be that of an older commit
 * @returns {string[]} their folders, relative to `root` and separated by `/`
 */
export function workspaceFolders(root) {
  const { workspaces } = JSON.parse(fs.readFileSync(path.join(root, "package.json"), "utf8"));
  return workspaces
    .flatMap((pattern) => {
      if (!pattern.endsWith("/*")) return [pattern];
      const parent = path.posix.dirname(pattern);
      return fs.readdirSync(path.join(root, parent)).map((name) => `${parent}/${name}`);
    })
    .filter((folder) => fs.existsSync(path.join(root, folder, "package.json")));
}

/**
 * @param {string} root - the folder of the checkout
 * @returns {string[]} the folders of the workspaces below `packages/`
 */
export function packageFolders(root) {
  return workspaceFolders(root).filter((folder) => folder.startsWith("packages/"));
}

/**
 * @param {string} root - the folder of the checkout
 * @returns {string[]} the folders of the packages that are published: the libraries, and the support packages that they need
 */
export function publishedFolders(root) {
  return packageFolders(root).filter(
    (folder) => !JSON.parse(fs.readFileSync(path.join(root, folder, "package.json"), "utf8")).private,
  );
}

/**
 * @param {string} root - the folder of the checkout
 * @returns {string[]} the folders of the libraries for other programs: those directly in `packages/`
 */
export function publicLibraryFolders(root) {
  return packageFolders(root).filter((folder) => path.posix.dirname(folder) === "packages");
}
