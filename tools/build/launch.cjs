#!/usr/bin/env node
/**
 * The launcher of every command. It is copied under the command's name, and starts the program of that name. It has no static
 * imports and old Node versions can parse it, so it can tell the user which version is needed.
 */

/** The oldest Node version that has everything the packages import (Zstandard in `node:zlib`). */
const oldest = [22, 15];

const version = process.versions.node.split(".").map(Number);
if (version[0] > oldest[0] || (version[0] === oldest[0] && version[1] >= oldest[1])) {
  const name = __filename.replace(/^.*[\\/]|\.cjs$/g, "");
  // The compile cache goes in a directory that other users cannot write to. Without one, the program starts more slowly.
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
