#!/usr/bin/env node
/**
 * The file of each command of a package of programs, under the command's name: it starts the program of that name. It imports
 * nothing first, and old Nodes can parse it: on a Node that cannot load the program, one line says which is needed.
 */

/** The first Node that has all that the packages import (Zstandard of `node:zlib`). */
const oldest = [22, 15];

const version = process.versions.node.split(".").map(Number);
if (version[0] > oldest[0] || (version[0] === oldest[0] && version[1] >= oldest[1])) {
  const name = __filename.replace(/^.*[\\/]|\.cjs$/g, "");
  // Compiled code is kept for the next start, where no other user can write. Without such a place the program starts slower.
  const { CACHE_DIRECTORY, XDG_CACHE_HOME, HOME } = process.env;
  const caches = XDG_CACHE_HOME || (HOME && `${HOME}/.cache`);
  const cache = CACHE_DIRECTORY || (caches && `${caches}/mon`);
  if (cache && name !== "mon-agent") require("node:module").enableCompileCache(cache);
  void import(`../programs/dist/${name}.js`);
} else {
  console.error(
    `install Node ${oldest.join(".")} or newer (https://nodejs.org): this is ${process.versions.node}`,
  );
  process.exitCode = 1;
}
