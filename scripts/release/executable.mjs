// One file with Node and the program, as a "single executable application" of Node. bin/launch.cjs is its main script.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../project.mjs';
import { linuxExecutable } from './elf.mjs';
import { hostPlatform, runtimeOf, versionOf } from './runtimes.mjs';
import { isInstalled, output, ReleaseError, scratchFolder } from './tools.mjs';

const filesIn = (folder) => readdirSync(folder).map((name) => join(folder, name));

/** They begin with their hash; those of the library do not. */
function programFiles() {
  return filesIn(join(root, 'dist')).filter(
    (path) => path.endsWith('.cjs') && /^\/\/ \w{64}\n/.test(readFileSync(path, 'latin1')),
  );
}

/**
 * With these flags V8 optimizes sooner after it has seen a new type, and uses its expensive optimizer only for the hottest code. A server
 * that gets load right after its start then spends less time on compiling (docs/PERFORMANCE.md).
 */
const v8Flags = [
  '--minimum-invocations-after-ic-update=200',
  '--invocation-count-for-turbofan=30000',
  // Otherwise V8 collects a small heap for every 8 MiB of new buffers, which is a fifth of the work in `bench -- spread`.
  '--heap-growing-percent=100',
  // src/platform/memory/node-memory.ts says why. It would set this only after a burst has begun.
  '--external-memory-accounted-in-global-limit',
];

const systemOf = (platform) => platform.split('-')[0];

/**
 * By default V8 ends the process at a heap of 2 or 4 GiB, however much memory the machine or container has. On Linux, Node takes a
 * percentage of the wrong figure (bin/memory-limit.mjs), and nothing can override it later. So there V8 gets a limit that it never
 * reaches, the kernel's is the only one, and src/platform/memory/memory-keeper.ts keeps the garbage below that.
 */
const heapFlag = (platform) =>
  systemOf(platform) === 'linux'
    ? `--max-old-space-size=${2 ** 20}`
    : '--max-old-space-size-percentage=90';

/** Runs Node's builder with `flag`, and returns the path of what it has made. The same version must write that which will read it. */
function runBuilder(flag, platform, files, executable) {
  const cwd = scratchFolder();
  const config = {
    main: 'launch.cjs',
    executable,
    output: 'made',
    disableExperimentalSEAWarning: true,
    execArgv: [heapFlag(platform), ...v8Flags],
    assets: Object.fromEntries(files.map((path) => [basename(path), path])),
  };
  // The result has the path of the main script.
  copyFileSync(join(root, 'bin', config.main), join(cwd, config.main));
  writeFileSync(join(cwd, 'sea.json'), JSON.stringify(config));
  output(runtimeOf(hostPlatform, versionOf(platform)), [flag, 'sea.json'], { cwd });
  return join(cwd, config.output);
}

/** Puts the program into the copy of Node at `path`. */
const inject = (path, platform, files) =>
  copyFileSync(runBuilder('--build-sea', platform, files, path), path);

/** Runs a tool that not every machine has. */
function tryTool(command, args, path, otherwise) {
  if (isInstalled(command)) output(command, [...args, path]);
  else console.error(`release: ${command} is not installed, so ${path} ${otherwise}`);
}

/** Node's signature would be a broken one. It is the end of the file, and the fifth data directory of PE32+ names it. */
function withoutAuthenticode(file) {
  const entry = file.readUInt32LE(0x3c) + 24 + 112 + 4 * 8;
  const end = file.readUInt32LE(entry) || file.length;
  return file.fill(0, entry, entry + 8).subarray(0, end);
}

const writers = {
  linux(path, node, platform, files) {
    const blob = readFileSync(runBuilder('--experimental-sea-config', platform, files));
    writeFileSync(path, linuxExecutable(node, blob));
  },
  darwin(path, node, platform, files) {
    writeFileSync(path, node);
    const strip = process.platform === 'darwin' ? 'strip' : 'llvm-strip';
    tryTool(strip, ['-x'], path, 'keeps its symbols');
    inject(path, platform, files);
    tryTool(
      'codesign',
      ['-f', '-s', '-'],
      path,
      'must be signed on a Mac: codesign -f -s - tnatsd',
    );
  },
  win32(path, node, platform, files) {
    writeFileSync(path, withoutAuthenticode(node));
    inject(path, platform, files);
  },
};

/** Starts and stops the executable; resolves with the code caches that it has written. */
async function makeCaches(path) {
  const cwd = scratchFolder();
  writeFileSync(
    join(cwd, 'conf'),
    // Something of every file of the program.
    `listen: "127.0.0.1:-1", http: "127.0.0.1:-1", jetstream { store_dir: store }
    server_name: a, mqtt { listen: "127.0.0.1:-1" }`,
  );
  const env = { ...process.env, NODE_OPTIONS: undefined, XDG_CACHE_HOME: cwd };
  const server = spawn(path, ['-c', 'conf'], { cwd, env, timeout: 120_000, killSignal: 'SIGKILL' });
  let log = '';
  server.stderr.on('data', (text) => {
    log += text;
    // Not at once: on Windows the signal leaves it no time to write.
    if (log.includes('Server is ready')) setTimeout(() => server.kill(), 1000).unref();
  });
  await once(server, 'close');
  if (!log.includes('Server is ready')) throw new ReleaseError(`${path} does not start:\n${log}`);
  return filesIn(join(cwd, 'tnatsd'));
}

/** A code cache is valid only on the platform that made it; executables for others write theirs at the first start. */
export async function buildExecutable(platform, path) {
  const node = runtimeOf(platform);
  const write = (to, files) => {
    writers[systemOf(platform)](to, readFileSync(node), platform, files);
    chmodSync(to, 0o755);
  };
  const files = programFiles();
  if (platform === hostPlatform) {
    const first = join(scratchFolder(), basename(path));
    write(first, files);
    files.push(...(await makeCaches(first)));
  }
  write(path, files);
}
