'use strict';
/*
 * Loads dist/tnatsd.cjs into this process, and the files beside it when they are needed, through a V8 code cache: compiling a program of this size
 * costs more than everything else before "Server is ready", and test suites start thousands of servers.
 *
 * The cache holds machine-independent bytecode of exactly one program text, one Node and one set of
 * V8 flags; its name is a hash of these. The program begins with the hash of its text, so that a start need not compute it. V8 itself
 * checks neither the text (only its length) nor, in release builds, the integrity of the data, so the file ends with a checksum.
 * A cache that is missing, damaged, foreign or refused by V8 is ignored; a new one is written a moment after the start.
 *
 * The program consists of parts that run when they are needed. A cache has those that have run, and names them: a start that needs
 * others writes a new one, and so does the first that ends in order.
 *
 * This is also the main script of the single executable, which has the files of dist/, and perhaps their caches, as assets.
 */
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');

const root = path.dirname(__dirname);
const sea = __filename === process.execPath ? require('node:sea') : undefined;
/** After this the server is up and has compiled what a start needs. */
const WRITE_AFTER_MS = 250;

function buildMissing() {
  // Only a clone of the repository comes without dist/. The builder is a child: it must not
  // leave anything behind in the process that becomes the server.
  const { spawnSync } = require('node:child_process');
  const build = path.join(root, 'scripts', 'build.mjs');
  if (!fs.existsSync(build)) {
    console.error(`tnatsd: ${path.join(root, 'dist')} is missing, because npm did not build this package when it installed it from git.
That happens with --global and with ignore-scripts. Make a tarball, and install that:
  npm pack --ignore-scripts=false <git URL>
  npm install --global ./tnatsd-*.tgz`);
    process.exit(1);
  }
  const result = spawnSync(process.execPath, [build], { stdio: ['ignore', 2, 2] });
  if (result.status !== 0) process.exit(result.status ?? 1);
}

/** Every file is read into the same memory, because fresh pages cost a start more than their bytes: the next call overwrites it. */
let room = Buffer.alloc(0);

function readWhole(fd) {
  const { size } = fs.fstatSync(fd);
  if (room.length < size) room = Buffer.allocUnsafeSlow(size);
  let end = 0;
  for (let count = 1; end < size && count > 0; end += count) {
    count = fs.readSync(fd, room, end, size - end, end);
  }
  return room.subarray(0, end);
}

function openProgram(filename) {
  try {
    return fs.openSync(filename, 'r');
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
    buildMissing();
    return fs.openSync(filename, 'r');
  }
}

/** Files that may be needed later are open from the start: an upgrade may replace them while this server runs. */
const kept = new Map();

function keep(file) {
  const filename = path.join(root, 'dist', file);
  kept.set(filename, openProgram(filename));
}

const asset = (name) => Buffer.from(sea.getRawAsset(name));

function readText(filename) {
  if (sea) return asset(filename).latin1Slice();
  const fd = kept.get(filename) ?? openProgram(filename);
  kept.delete(filename);
  try {
    // esbuild writes ASCII; a one-byte string is what V8 reads fastest.
    return readWhole(fd).latin1Slice();
  } finally {
    fs.closeSync(fd);
  }
}

function sha1(...parts) {
  const hash = require('node:crypto').createHash('sha1');
  for (const part of parts) hash.update(part);
  return hash.digest();
}

/** The folders that may hold the cache: beside the program, else the user's own. */
function cacheFolders() {
  const { XDG_CACHE_HOME, HOME, LOCALAPPDATA } = process.env;
  const home = XDG_CACHE_HOME || (HOME ? `${HOME}/.cache` : LOCALAPPDATA);
  const folders = sea ? [] : [path.join(root, 'dist', 'cache')];
  if (home) folders.push(path.join(home, 'tnatsd'));
  return folders;
}

/** A cache is code: only the user's own files, or those of who installed the program, count. */
function isTrusted(stat) {
  if (process.getuid === undefined) return true;
  const owners = [process.getuid(), fs.statSync(__filename).uid];
  return owners.includes(stat.uid) && (stat.mode & 0o022) === 0;
}

/** The parts that a cache has, and its data, which stands first: V8 would copy what does not begin at a border of 8 bytes. */
function splitCache(file) {
  const rest = file.subarray(0, -20);
  const end = rest.lastIndexOf('\n');
  return { parts: rest.latin1Slice(end + 1).split(' '), data: rest.subarray(0, end) };
}

function readCache(name) {
  for (const folder of cacheFolders()) {
    let fd;
    try {
      fd = fs.openSync(path.join(folder, name), 'r');
      if (!isTrusted(fs.fstatSync(fd))) continue;
      const file = readWhole(fd);
      if (file.length <= 20 || !sha1(file.subarray(0, -20)).equals(file.subarray(-20))) continue;
      return splitCache(file);
    } catch {
      // Missing or unreadable here.
    } finally {
      if (fd !== undefined) fs.closeSync(fd);
    }
  }
  return { parts: [], data: undefined };
}

function writeCache(name, script, parts) {
  for (const folder of cacheFolders()) {
    const target = path.join(folder, name);
    const beside = `${target}.${process.pid}`;
    try {
      fs.mkdirSync(folder, { recursive: true });
      fs.writeFileSync(beside, '', { mode: 0o644, flag: 'wx' });
    } catch {
      // Not writable: the next folder, or no cache, which then need not be made.
      continue;
    }
    try {
      const rest = Buffer.concat([script.createCachedData(), Buffer.from(`\n${parts.join(' ')}`)]);
      fs.writeFileSync(beside, Buffer.concat([rest, sha1(rest)]));
      fs.renameSync(beside, target);
      return;
    } catch {
      // A full disk, for example.
      fs.rmSync(beside, { force: true });
    }
  }
}

/**
 * Compiles a file of dist/, which is a function: so its text need not be copied into one. `program` tells which of its parts ran.
 */
function load(file, program) {
  const filename = sea ? file : path.join(root, 'dist', file);
  const text = readText(filename);
  const [hash] = /^\/\/ \w+\n/.exec(text) ?? [text];
  const flags = `${process.version} ${process.arch} ${process.execArgv} ${process.env.NODE_OPTIONS}`;
  const name = `${sha1(flags, '\0', hash).toString('hex')}.cache`;
  if (sea?.getAssetKeys().includes(name)) {
    const cachedData = splitCache(asset(name)).data;
    return new vm.Script(text, { filename, cachedData }).runInThisContext();
  }
  const { parts, data } = readCache(name);
  const script = new vm.Script(text, { filename, cachedData: data });
  let known = script.cachedDataRejected === false ? parts : [];
  const renew = (...more) => {
    const ran = [...program.parts.keys(), ...more];
    if (known.length > 0 && ran.every((part) => known.includes(part))) return;
    known = [...new Set(['', ...known, ...ran])];
    writeCache(name, script, known);
  };
  // Writing blocks. A command may be in the middle of a login then, and ends soon anyway.
  if (!/^[a-z]/.test(process.argv[2] ?? '')) setTimeout(renew, WRITE_AFTER_MS).unref();
  // Once more with what only runs at the end, so that others end sooner.
  process.once('exit', () => renew('end'));
  return script.runInThisContext();
}

/**
 * V8 fixes the limit of its heap when Node starts, at no more than 4 GiB, and ends the process there. So a server replaces its process
 * with a Node whose limit follows the machine, which keeps the process id. That takes as long as a start of Node, so commands and
 * servers without a configuration file do without it, unless V8 has derived its limit from a soft one. So does whoever has given Node
 * flags or files that would not survive it.
 */
function raiseHeapLimit() {
  const { execPath, execArgv, argv, env } = process;
  const args = argv.slice(2);
  if (sea || process.platform === 'win32') return;
  const hasFile = args.some((arg) => /^--?(c|config)(=|$)/.test(arg));
  const nodesLimit = process.constrainedMemory() || Infinity;
  if (args[0]?.startsWith('-') === false || (!hasFile && nodesLimit > 2 ** 53)) return;
  if (execArgv.length > 0 || /old[-_]space[-_]size/.test(env.NODE_OPTIONS ?? '')) return;
  if (process.channel || args.some((arg) => arg.includes('/fd/'))) return;
  const bytes = require('./memory-limit.mjs').memoryLimit();
  const flag = `--max-old-space-size=${Math.floor((0.9 * bytes) / 2 ** 20)}`;
  if (!(bytes > (hasFile ? 0 : nodesLimit))) return;
  try {
    process.execve(execPath, [execPath, flag, ...argv.slice(1)], env);
  } catch {
    // Node's permissions forbid it, or the system cannot do it.
  }
}

raiseHeapLimit();
// A store may take three quarters of these threads. Node reads the variable when it first needs one.
process.env.UV_THREADPOOL_SIZE ||= '8';

const program = {
  parts: new Map(),
  expect: (files) => sea || files.forEach(keep),
  more: (file, ...own) => load(file, program)(require, ...own),
};
load('tnatsd.cjs', program)(require, program);
