'use strict';
// Every version of Node must be able to run this file. The numbers are those of `engines` in package.json.
const { node, bun, deno } = process.versions;
const [major, minor] = node.split('.').map(Number);

/** Bun and Deno report versions of Node that say nothing about what they can do. */
const isTooOld = !bun && !deno && (major < 26 || (major === 26 && minor < 14));

/** Throws on a Node that is too old; a program ends with the same sentence instead. */
module.exports = function checkNode(isProgram) {
  if (!isTooOld) return;
  const text = `tnatsd needs Node 26.14 or later, but ${process.execPath} is Node ${node}: install a newer Node, or use the tnatsd executable, which needs none.`;
  if (!isProgram) throw new Error(text);
  console.error(text);
  process.exit(1);
};
