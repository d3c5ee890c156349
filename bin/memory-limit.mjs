// The launcher needs this before it loads the program, which has a copy of it in its bundle.
const { readFileSync } = process.getBuiltinModule('node:fs');

function read(path) {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

/**
 * The bytes that the machine, this process's control group and all groups above it allow. `process.constrainedMemory()` overlooks those
 * above, and takes the soft limit of version 1, which stops nothing. Beyond `memory.high`, the kernel all but stops a process.
 */
export function memoryLimit(root = '') {
  const groups = read(`${root}/proc/self/cgroup`);
  const inVersion1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)/m.exec(groups);
  const names = (inVersion1 ?? /^0::(.*)/m.exec(groups))?.[1].split('/') ?? [];
  const mount = `${root}/sys/fs/cgroup${inVersion1 ? '/memory' : ''}`;
  const files = inVersion1 ? ['memory.limit_in_bytes'] : ['memory.max', 'memory.high'];
  let limit = process.getBuiltinModule('node:os').totalmem();
  // In a container, the top of the mount is its own group, and the longer paths may not exist.
  for (; names.length > 0; names.pop()) {
    for (const file of files)
      limit = Math.min(limit, Number(read(`${mount}${names.join('/')}/${file}`)) || Infinity);
  }
  return limit;
}
